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

// ApplicationHosts are those of the applications, one for each.
var ApplicationHosts = []string{memhosts.Host(221), memhosts.Host(222), memhosts.Host(223), memhosts.Host(224)}

const (
	// tickKey is what applications write, read and watch. No other caller changes it.
	tickKey  = "t/tick"
	largeKey = "u/large"
	// largeBytes take twice as long on the slowest link as the Go client first waits for a follower.
	largeBytes = 100_000
	// lockTTL is the one for which docs/program/failover.md makes its promises.
	lockTTL = 10 * time.Second
)

// An application keeps one habit for as long as its cluster exists. served.go judges how long it waits.
type application struct {
	*host
	plan.Application
	wait

	name       string
	entrances  []string
	cluster    uint64 // It is 0 for an application that is started together with its cluster.
	generation int
	restart    context.CancelFunc
	watched    *model.Watch // It is nil unless the application follows the changes.
	// needsNothing says that the application makes no call until something happens, as while it holds a lock.
	needsNothing bool
}

func (l *Workload) startApplications(ctx context.Context) {
	w := l.world
	for n, planned := range w.Plan.Load.Applications {
		a := &application{host: l.newHost(ApplicationHosts[n], w.TLS(world.ClientName)), Application: planned}
		a.name = fmt.Sprint("application-", n+1)
		a.entrances = w.Entrances(a.Entry)
		l.applications = append(l.applications, a)
		a.byteTime = a.ByteTime
		l.start(func() {
			for seeded.Sleep(ctx, judgeInterval) {
				a.live(ctx)
			}
		})
	}
	l.tasks.Go(func() {
		for seeded.Sleep(ctx, judgeInterval) {
			for _, a := range l.applications {
				a.judgeWait()
			}
		}
	})
}

// live runs the application until its cluster is replaced. If another cluster may answer, it waits to be told its own.
func (a *application) live(ctx context.Context) {
	w := a.world
	a.generation = w.Model.Generation()
	a.cluster = 0
	if a.generation > 0 || w.Plan.Has(plan.Stranger) {
		if a.cluster = w.Cluster; a.cluster == 0 {
			return
		}
	}
	ctx, a.restart = context.WithCancel(ctx)
	a.renewClient()
	for turn := 0; seeded.Sleep(ctx, a.Pause/4+rand.N(a.Pause*3/4)); turn++ {
		if a.hushed && !w.IsEnduring {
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
			_ = a.perform(ended, a.name, a.viaClient, a.newTickRead(), time.Second) // The model has the error.
		}
	}
	a.restart = nil
	a.wait = wait{}
}

func (a *application) renewClient() {
	_ = a.client.Close() // The world checks that no connection stays open.
	a.client = a.newClient(a.entrances, a.cluster)
}

func (a *application) newTickRead() *request {
	r := newRead(model.Range{Key: tickKey})
	if a.Habit == plan.StaleReads {
		r.Staleness = model.AnyAge
	}
	return r
}

func (a *application) act(ctx context.Context, turn int) {
	switch a.Habit { // Each call has noted its error.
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

// deadline returns that of each call. An application on slow disks has to allow for them.
func (a *application) deadline() time.Duration {
	if a.world.HasSlowDisks() {
		return plan.LongDeadline
	}
	return a.Deadline
}

func (a *application) send(ctx context.Context, r *request) error {
	return a.call(func() error { return a.perform(ctx, a.name, a.viaClient, r, a.deadline()) })
}

// watch follows the ticks after a revision until the watch ends. A new watch takes only the first tick.
func (a *application) watch(ctx context.Context, cluster, after uint64) error {
	followed := a.world.Model.Watch(a.name, tickKey, cluster, after)
	a.watched = followed
	defer func() { a.watched = nil }()
	for e, err := range a.client.WatchAfter(ctx, tickKey, client.Page{Revision: after, Cluster: seeded.OneOf(cluster, a.cluster)}) {
		if a.noteServed(); err != nil {
			return err
		}
		followed.Deliver(model.Event{Item: model.Item{Key: e.Key, Value: model.Label(e.Value), Revision: e.Revision}})
		if a.Habit == plan.NewWatches {
			break
		}
	}
	return nil
}

func (a *application) watchAfresh(ctx context.Context) {
	w, tick := a.world, a.world.Model.Now().Get(tickKey).Revision
	if tick == 0 || w.Cluster == 0 {
		a.noteServed()
		return
	}
	a.renewClient()
	cluster, after, began := w.Cluster, tick-1-rand.N(min(tick, 300)), w.Now()
	err := a.watch(ctx, cluster, after)
	if reasonOf(err) == protocol.Forgotten && w.Allowance == 0 && w.ServesFrom()+FailoverTime < began && a.hasWay() {
		a.hosts[1].checkNoneRemembers(w.Model.Watch(a.name, tickKey, cluster, after), cluster)
	}
}

func (a *application) mirror(ctx context.Context) {
	a.noteWaiting()
	defer func() { a.watched = nil }()
	for now, err := range a.client.Mirror(ctx, tickKey) {
		if err != nil { // If the error lasts, the application is late.
			return
		}
		a.watched = a.checkMirror(a.name, tickKey, a.watched, now.Revision, now.Items)
		a.noteServed()
	}
}

// holdLock takes a new lock, and keeps it for a while. Only a fault may take the lock away.
func (a *application) holdLock(ctx context.Context) {
	w, wanted := a.world, &claim{key: a.newLastingClaim().key, ttl: lockTTL}
	if !a.isInForce(newWrite(model.Transact)) {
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
	if isLost && ctx.Err() == nil && w.ServesFrom()+a.limit() < began && a.excuse() == "" {
		w.Fail(result.Served, "%s has lost its lock without a fault: %v", a.name, context.Cause(wanted.lock.Context()))
	}
	a.release(wanted)
}

// call makes one call, and notes whether the application was served. A limit that the load has reached is a response too.
func (a *application) call(do func() error) error {
	a.noteWaiting()
	calledAt := a.world.Now()
	a.calledAt = calledAt
	err := do()
	a.triedAt = max(a.triedAt, calledAt)
	a.calledAt = 0
	a.err = err
	if slices.Contains([]string{protocol.QuotaExceeded, protocol.SessionEnded}, reasonOf(err)) {
		a.world.Exempt(result.AtLimit)
		a.noteServed()
	} else if err == nil {
		a.noteServed()
	}
	return err
}
