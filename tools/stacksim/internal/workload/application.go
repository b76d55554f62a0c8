package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// ApplicationHosts are the addresses of the applications' machines, one for each application.
var ApplicationHosts = []string{memhosts.Host(221), memhosts.Host(222), memhosts.Host(223), memhosts.Host(224)}

const (
	// tickKey is the key that the applications with the habit plan.Writes keep changing, and that other applications read or watch.
	tickKey  = "t/tick"
	largeKey = "u/large"
	// largeBytes is the size of a large value. On the slowest link, sending it takes about six seconds, which is
	// long enough for a faulty Go client to give up on the server and resend the value.
	largeBytes = 100_000
	// lockTTL is a TTL with which, according to docs/program/locks.md, a lock usually survives a failover.
	lockTTL = 10 * time.Second
)

// An application repeats one usage pattern for as long as its cluster exists. served.go checks how long it has to wait.
type application struct {
	*host
	plan.Application
	wait

	name           string
	entryAddresses []string
	cluster        uint64 // cluster is the expected cluster ID, or 0 if the application accepts any cluster.
	generation     int
	restart        context.CancelFunc
	watched        *model.Watch // watched is nil unless the application is watching or mirroring.
	// needsNothing is set while the application is idle on purpose, for example while it holds a lock.
	needsNothing bool
}

func (wl *Workload) startApplications(ctx context.Context) {
	w := wl.world
	for n, planned := range w.Plan.Load.Applications {
		a := &application{host: wl.newHost(ApplicationHosts[n], w.TLS(world.ClientName)), Application: planned}
		a.name = fmt.Sprint("application-", n+1)
		a.entryAddresses = w.Endpoints(a.Entry)
		wl.applications = append(wl.applications, a)
		a.byteTime = a.ByteTime
		wl.start(func() {
			for seeded.Sleep(ctx, checkInterval) {
				a.run(ctx)
			}
		})
	}
	wl.tasks.Go(func() {
		for seeded.Sleep(ctx, checkInterval) {
			for _, a := range wl.applications {
				a.checkWait()
			}
		}
	})
}

// run repeats the application's calls until the cluster is replaced or the context ends. If another cluster could answer at
// the same addresses and the ID of the right cluster is not known yet, run returns at once, and its caller tries again later.
func (a *application) run(ctx context.Context) {
	w := a.world
	a.generation = w.Model.Generation()
	a.cluster = 0
	if a.generation > 0 || w.Plan.Has(plan.ForeignServer) {
		if a.cluster = w.Cluster; a.cluster == 0 {
			return
		}
	}
	ctx, a.restart = context.WithCancel(ctx)
	a.renewClient()
	for turn := 0; seeded.Sleep(ctx, a.Pause/4+rand.N(a.Pause*3/4)); turn++ {
		if a.paused && !w.HasHardships {
			a.wait = wait{}
			continue
		}
		if a.Restarts && a.since == 0 && rand.N(6) == 0 {
			a.renewClient()
		}
		a.act(ctx, turn)
		if a.Cancels {
			ended, cancel := context.WithCancel(ctx)
			cancel()
			_ = a.perform(ended, a.name, a.viaClient, a.newTickRead(), time.Second)
		}
	}
	a.restart = nil
	a.wait = wait{}
}

func (a *application) renewClient() {
	_ = a.client.Close() // The error is ignored, because package world checks that no connection stays open.
	a.client = &lastingClient{a.newClient(a.entryAddresses, a.cluster), a.world.Model.Generation(), -1}
}

func (a *application) newTickRead() *request {
	r := newRead(model.Range{Key: tickKey})
	if a.Habit == plan.StaleReads {
		r.Staleness = model.AnyAge
	}
	return r
}

func (a *application) act(ctx context.Context, turn int) {
	switch a.Habit { // The errors are ignored, because checkWait fails the run if the application is not served in time.
	case plan.Reads, plan.StaleReads:
		_ = a.send(ctx, a.newTickRead())
	case plan.LargeValues:
		_ = a.send(ctx, []*request{a.newPut(largeKey, largeBytes), newRead(model.Range{Key: largeKey}), a.newPut(largeKey, 0)}[turn%3])
	case plan.Watches:
		if read := newRead(model.Range{Prefix: tickKey}); a.send(ctx, read) == nil {
			_ = a.watch(ctx, read.Page.Cluster, read.Page.Revision)
		}
	case plan.Mirrors:
		a.mirror(ctx)
	case plan.NewWatches:
		a.watchAfresh(ctx)
	case plan.Locks:
		a.holdLock(ctx)
	case plan.WatchLoops:
		a.writeInWatchLoop(ctx)
	case plan.SteadyWrites:
		a.writeSteadily(ctx)
	default:
		_ = a.send(ctx, a.newPut(tickKey, 0))
	}
}

// deadline returns the timeout for a call. With slow disks the timeout is long, as it would have to be in a real application.
func (a *application) deadline() time.Duration {
	if a.world.HasSlowDisks() {
		return plan.LongDeadline
	}
	return a.Deadline
}

func (a *application) send(ctx context.Context, r *request) error {
	return a.call(func() error { return a.perform(ctx, a.name, a.viaClient, r, a.deadline()) })
}

// watch follows the changes of tickKey after a revision until the watch ends. With NewWatches, it stops at the first change.
func (a *application) watch(ctx context.Context, cluster, after uint64) error {
	followed := a.world.Model.Watch(a.name, tickKey, cluster, after)
	a.watched = followed
	defer func() { a.watched = nil }()
	for e, err := range a.client.WatchAfter(ctx, tickKey, client.Page{Revision: after, Cluster: seeded.OneOf(cluster, a.cluster)}) {
		if a.noteServed(); err != nil {
			return err
		}
		followed.Deliver(model.Event{Item: model.Item{Key: e.Key, Value: model.Fingerprint(e.Value), Revision: e.Revision}})
		if a.Habit == plan.NewWatches {
			break
		}
	}
	return nil
}

func (a *application) watchAfresh(ctx context.Context) {
	w, tick := a.world, a.world.Model.CurrentState().Get(tickKey).Revision
	if tick == 0 || w.Cluster == 0 {
		a.noteServed()
		return
	}
	a.renewClient()
	cluster, after, began := w.Cluster, tick-1-rand.N(min(tick, 300)), w.Now()
	err := a.watch(ctx, cluster, after)
	if ReasonOf(err) == protocol.Forgotten && w.FailoverAllowance == 0 && w.FailoverStart()+FailoverTime < began && a.hasRoute() {
		a.hosts[1].checkNoneRemembers(w.Model.Watch(a.name, tickKey, cluster, after), cluster)
	}
}

func (a *application) mirror(ctx context.Context) {
	a.noteWaiting()
	defer func() { a.watched = nil }()
	for now, err := range a.client.Mirror(ctx, tickKey) {
		if err != nil { // If the error persists, checkWait fails the run.
			return
		}
		a.watched = a.checkMirror(a.name, tickKey, a.watched, now.Revision, now.Items)
		a.noteServed()
	}
}

// holdLock acquires a new lock, and holds it for a while. The run fails if the lock is lost although no recent fault explains the loss.
func (a *application) holdLock(ctx context.Context) {
	w, wanted := a.world, &claim{key: a.newLastingClaim().key, ttl: lockTTL}
	if !a.isSupported(newWrite(model.Transact)) {
		w.Exempt(result.NotFinalized)
		a.noteServed()
		return
	}
	if w.HasSlowDisks() { // An application has to choose a TTL that suits its disks.
		wanted.ttl = time.Minute
	}
	began := w.Now()
	if a.call(func() error {
		_, err := a.claim(ctx, seeded.OneOf(a.client.Lock, a.client.TryLock), wanted, a.deadline())
		return err
	}) != nil {
		return
	}
	a.needsNothing = true
	isLost := !seeded.Sleep(wanted.lock.Context(), rand.N(wanted.ttl))
	a.needsNothing = false
	if isLost && ctx.Err() == nil && w.FailoverStart()+a.limit() < began && a.exemption() == "" {
		w.Fail(result.Served, "%s has lost its lock without a fault: %v", a.name, context.Cause(wanted.lock.Context()))
	}
	a.release(wanted)
}

// call makes one call, and records whether the application was served. A full quota or an evicted session counts as served.
func (a *application) call(do func() error) error {
	a.noteWaiting()
	calledAt := a.world.Now()
	a.calledAt = calledAt
	err := do()
	a.triedAt = max(a.triedAt, calledAt)
	a.calledAt = 0
	a.err = err
	if slices.Contains([]string{protocol.QuotaExceeded, protocol.SessionEnded}, ReasonOf(err)) {
		a.world.Exempt(result.AtLimit)
		a.noteServed()
	} else if err == nil {
		a.noteServed()
	}
	return err
}
