package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A RoundLimit says how soon clients must be served in a quiet round, in which only a few requests are sent and nothing else.
type RoundLimit struct {
	Within time.Duration
	// AfterFailover says that a server has just failed or handed over the leadership, so that a single attempt may get no response.
	AfterFailover bool
	// AfterPowerLoss says that a server has lost power. A watch may then be stuck for a while, so the round does not check the watchers.
	AfterPowerLoss bool
}

// PauseCallers stops the callers from starting requests until resume is called, and waits for their running
// requests. Watchers continue, and applications stay active during hardships.
func (wl *Workload) PauseCallers() (resume func()) {
	wasPaused := wl.paused
	wl.paused = true
	wl.world.Await(result.Recovers, "the callers' deadlines", func() error {
		if wl.busy > 0 {
			return fmt.Errorf("%d calls have not returned", wl.busy)
		}
		return nil
	})
	return func() { wl.paused = wasPaused }
}

// QuietRound sends a few requests at once, or sometimes Load.CrowdSize requests, while no other traffic could hide a lost wake-up
// in a server. Each request must be answered in time. Except after a power loss, the changes must also reach the watchers in time.
func (wl *Workload) QuietRound(d RoundLimit) {
	w := wl.world
	w.Result.Events["quiet rounds"]++
	var all sync.WaitGroup
	count := 1 + rand.N(3)
	if rand.N(6) == 0 && !d.AfterFailover {
		defer time.Sleep(time.Second) // So many requests may fill a tiny log, so give the servers time to compact it afterwards.
		count = max(count, w.Plan.Load.CrowdSize)
		d.Within += time.Duration(count) * 100 * time.Millisecond // Tiny limits may force the requests to run one at a time.
	}
	if !d.AfterFailover {
		wl.settleWatchers()
	}
	isLate := wl.stopwatch(d.Within + time.Second)
	for range count {
		all.Go(func() {
			wl.process.Enter()
			time.Sleep(rand.N(seeded.OneOf(1, 4*w.Plan.Timing.Network)))
			seeded.OneOf(wl.hosts...).expectService(d)
		})
	}
	all.Wait()
	revision := w.Model.CurrentState().Revision
	for err := wl.checkWatchers(revision); err != nil && !d.AfterPowerLoss; err = wl.checkWatchers(revision) {
		if isLate() {
			w.Fail(result.WatchTimely, "%v within %v", err, d.Within)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// WriteExpiringKeys writes many keys that expire at about the same time. The keys have their own prefix, so most watchers stay idle.
func (wl *Workload) WriteExpiringKeys() {
	if wl.custom() || !wl.isSupported(newWrite(model.Transact)) || wl.HasSmallQuota() {
		return
	}
	wl.world.Result.Events["floods"]++
	var all sync.WaitGroup
	const callers = 8
	rounds := 1 + rand.N(8)
	for range min(callers, wl.world.Plan.Limits["sessionsMax"]/2) {
		all.Go(func() {
			wl.process.Enter()
			for range rounds {
				r := newWrite(model.Transact)
				for range plan.ChangesMax {
					r.with("c/"+string(wl.newValue(0)), wl.newValue(0), time.Second)
				}
				_ = wl.perform(context.Background(), "a flood", wl.hosts[0].viaClient, r, probeTimeout)
			}
		})
	}
	all.Wait()
	time.Sleep(3 * time.Second)
}

// stopwatch returns a function that reports whether limit has passed, not counting the time for which goroutines were stalled.
func (wl *Workload) stopwatch(limit time.Duration) (isLate func() bool) {
	begun := wl.world.Now() - wl.world.Stalled
	return func() bool { return wl.world.Now()-wl.world.Stalled-begun > limit }
}

func (h *host) expectService(d RoundLimit) {
	w, r, name := h.world, h.drawRequest(), seeded.OneOf(plan.GoClient, plan.GoClient, plan.HTTP, plan.GRPC)
	if name == plan.GRPC && d.AfterFailover { // A plain gRPC call is never retried, so it can't be expected to survive a failover.
		name = plan.HTTP
	}
	isLate, supported := h.stopwatch(d.Within), h.isSupported(r)
	err := h.perform(context.Background(), "a quiet "+string(name), h.newRoute(name), r, d.Within+probeTimeout)
	w.Evaluate(result.Prompt)
	switch reason := ReasonOf(err); {
	case isLate():
		w.Fail(result.Prompt, "%v has taken more than %v: %v", r, d.Within, err)
	case err == nil:
	case reason == protocol.NotUpgraded && (!supported || w.Plan.Load.Nulls):
		w.Exempt(result.NotFinalized)
	case reason == protocol.QuotaExceeded, reason == protocol.Busy && (name == plan.GRPC || r.pageItems > 0),
		reason == protocol.LogFull && name == plan.GRPC, reason == protocol.SessionEnded && d.AfterFailover:
		w.Exempt(result.AtLimit)
	case d.AfterFailover && name == plan.HTTP && outcomeOf(err) == model.Unknown:
		w.Exempt(result.AttemptFails)
	default:
		w.Fail(result.Prompt, "%v has failed: %v", r, err)
	}
}

// SendSlowQuery sends a query that keeps a custom state machine busy for the duration cost.
func (wl *Workload) SendSlowQuery(ctx context.Context, via plan.Route, cost time.Duration) {
	read := newRead(model.Range{Key: world.SlowQueryKey + cost.String()})
	read.Staleness = seeded.OneOf(0, 0, model.AnyAge)
	_ = wl.perform(ctx, "a costly caller", wl.hosts[1].newRoute(via), read, time.Minute)
}

// SendPanickingQuery sends a query that makes a custom state machine panic. The query may fail, but the server must keep running.
func (wl *Workload) SendPanickingQuery() {
	via := wl.hosts[1].newRoute(seeded.OneOf(plan.GoClient, plan.GRPC, plan.HTTP))
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, _ = via(ctx, newRead(model.Range{Key: world.PanicKey}))
}
