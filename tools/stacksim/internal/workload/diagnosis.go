package workload

import (
	"context"
	"crypto/tls"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// Put writes a value of some length to a key of its own. Unlike Write, it fails for a full quota.
func (l *Workload) Put(name string, valueBytes int, timeout time.Duration) error {
	return l.perform(context.Background(), name, l.hosts[0].viaClient, l.newPut(prefixes[1]+name, valueBytes), timeout)
}

// PutBehindBalancer writes over HTTP at any server that runs, and repeats that once, as a change of leader may require.
// Other callers over HTTP also give up on healthy requests and dial stopped servers, so their errors show no outage.
func (l *Workload) PutBehindBalancer(name string, timeout time.Duration) error {
	put := func() error {
		r := l.newPut(prefixes[1]+name, 0)
		running := slices.DeleteFunc(l.world.Members(), func(m *world.Machine) bool {
			_, downOrPaused := m.Metrics()
			return downOrPaused != nil
		})
		if len(running) > 0 {
			r.at = seeded.OneOf(running...)
		}
		return l.perform(context.Background(), name, l.hosts[0].newRoute(plan.HTTP), r, timeout)
	}
	if put() == nil {
		return nil
	}
	time.Sleep(100 * time.Millisecond)
	return put()
}

// Reader returns the read of a further client, which has its own certificate. The model does not judge it.
func (l *Workload) Reader(settings *tls.Config, via plan.Route, timeout time.Duration) (read func() error, end func()) {
	h := l.newHost(Hosts[1], settings)
	send := h.newRoute(via)
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_, err := send(ctx, newRead(model.Range{Key: l.drawKey()}))
		return err
	}, h.close
}
