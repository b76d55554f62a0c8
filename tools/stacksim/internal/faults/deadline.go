package faults

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// disturbDeadline checks that elections don't renew a key, and that an outage does not expire it.
func (f *fault) disturbDeadline() {
	const ttl, grace = 10 * time.Second, 8 * time.Second
	f.mishaps = mishapsMax
	f.insist("finalize-upgrade", func(ctx context.Context, s *operator.Session) error { return errorOf(s.Finalize(ctx)) })
	f.clients.AwaitService()
	begun := time.Now()
	exists := f.clients.Register(ttl)
	if exists == nil {
		return
	}
	if f.oneIn(2) {
		f.Target = plan.Leader
		for end := time.Now().Add(ttl + grace); time.Now().Before(end); time.Sleep(time.Second) {
			f.transfer()
		}
		if exists() {
			f.Fail(result.Expires, "a key with %v to live is there after %v of elections", ttl, ttl+grace)
		}
		return
	}
	time.Sleep(time.Second)
	repair := doAll(f.Members(), f.isolate)
	f.Disturb(ttl)
	time.Sleep(ttl)
	repair()
	f.AwaitHealth()
	if served := time.Since(begun) - ttl; !exists() && time.Since(begun)-ttl < ttl/2 {
		f.Fail(result.NeverEarly, "a key with %v to live is gone after an outage, and %v of service", ttl, served)
	}
}
