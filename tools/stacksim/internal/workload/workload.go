// Package workload simulates the clients of a run. The clients use the product as its manual says, and keep running through all
// faults. Package plan defines the terms for faults. There are these kinds of client:
//
//   - A caller sends random reads and writes through one route: the Go client, plain gRPC, HTTP, or calls within a server's
//     process.
//   - A watcher watches or mirrors a prefix, and a contender competes for locks.
//   - A tenant has a certificate whose permissions change during the run.
//   - An application repeats one usage pattern, and must be served within the time that the manual promises.
//
// Invariants:
//
//   - The model checks the outcome of each request that perform sends, and assumes no more than docs/reference/errors.md promises
//     the caller. Code that only generates load can therefore ignore the error that perform returns.
//   - No two writes have the same value, unless the value is empty, so a value identifies its write.
package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// Hosts are the addresses of the two machines on which the callers run.
var Hosts = []string{memhosts.Host(201), memhosts.Host(202)}

const (
	// Requests cost CPU time, and rarely find a bug while nothing happens. So callers send bursts when a fault begins or ends.
	burstTime  = 35 * time.Millisecond
	burstThink = 30 * time.Millisecond
	// creationTime is how long the clients wait for the cluster to be created, unless the plan has Timing.FaultsDuringCreation.
	creationTime = 3 * time.Second
)

// A Workload holds all the clients of a run.
type Workload struct {
	world        *world.World
	hosts        []*host
	tenants      []*tenant
	applications []*application
	watchers     []*watcher
	locks        locks
	paused       bool // While paused is set, callers start no new requests.
	busy         int  // busy counts the calls and tasks that are in progress.
	values       int
	lastCluster  uint64 // lastCluster is the latest nonzero value of World.Cluster that clusterFor has seen.

	burstUntil  time.Time
	burst       chan struct{}         // burst is closed when the next burst begins.
	cancellable []*context.CancelFunc // These functions cancel the running calls that are allowed to fail.
	process     seeded.Process
	stop        context.CancelFunc
	tasks       sync.WaitGroup
}

// Start starts the clients.
func Start(w *world.World) *Workload {
	ctx, stop := context.WithCancel(context.Background())
	l, load := &Workload{world: w, burst: make(chan struct{}), stop: stop}, &w.Plan.Load
	l.locks = locks{world: w, claims: map[string]*claim{}, owners: map[string]*claim{}}
	w.Model.Changed = l.locks.changed
	l.process.AtSite = func(site *probe.Site, outcome *probe.Outcome) { w.AtSite(nil, site, outcome) }
	for _, address := range Hosts {
		l.hosts = append(l.hosts, l.newHost(address, w.TLS(world.ClientName)))
	}
	l.startApplications(ctx)
	host := func(n int) *host { return l.hosts[n%len(l.hosts)] }
	for n, via := range load.Routes {
		l.start(func() { host(n).call(ctx, fmt.Sprint(via, "-", n+1), via) })
	}
	for n := range load.Watchers {
		host(n).startWatcher(ctx, fmt.Sprint("watch-", n+1))
	}
	for n := range load.Mirrors {
		host(n).startMirror(ctx, fmt.Sprint("mirror-", n+1))
	}
	for n := range load.Contenders {
		l.tasks.Go(func() { host(n).contend(ctx) })
	}
	if w.Plan.Cluster.Access && !w.Plan.Diagnose { // With --diagnose, the tenants' refused requests would look like a fault.
		l.startTenants(ctx)
	}
	if load.CrowdSize > 0 {
		l.start(func() { l.sendCrowds(ctx) })
	}
	return l
}

func (h *host) newRoute(name plan.Route) route {
	switch name {
	case plan.GRPC:
		return (&directCaller{Workload: h.Workload, transport: grpcTransport{h}}).send
	case plan.HTTP:
		return (&directCaller{Workload: h.Workload, transport: httpTransport{h}}).send
	case plan.InProcess:
		return (&inProcessCaller{Workload: h.Workload}).send
	case plan.OneShotClient:
		return h.viaNewClient
	case plan.InvalidWriter:
		return h.sendMistake
	}
	return h.viaClient
}

func (wl *Workload) start(task func()) {
	wl.tasks.Go(func() {
		if !wl.world.Plan.Timing.FaultsDuringCreation {
			time.Sleep(creationTime)
		}
		wl.process.Enter()
		task()
	})
}

func (wl *Workload) custom() bool { return wl.world.Plan.Cluster.Machine != plan.Store }

// Burst wakes all callers, and makes them send requests in quick succession for a moment.
func (wl *Workload) Burst() {
	close(wl.burst)
	wl.burstUntil, wl.burst = time.Now().Add(burstTime), make(chan struct{})
}

// mayGiveUp registers a call so that [Workload.CancelCalls] can cancel it. The returned function unregisters the call.
func (wl *Workload) mayGiveUp(cancel context.CancelFunc) (end func()) {
	if !wl.paused {
		wl.cancellable = append(wl.cancellable, &cancel)
	}
	return func() {
		wl.cancellable = slices.DeleteFunc(wl.cancellable, func(c *context.CancelFunc) bool { return c == &cancel })
	}
}

// CancelCalls cancels either all or about half of the running calls that are allowed to fail.
func (wl *Workload) CancelCalls() {
	oneIn := 1 + rand.N(2)
	for _, cancel := range wl.cancellable {
		if rand.N(oneIn) == 0 {
			wl.world.Result.Events["callers that give up at sites"]++
			go (*cancel)() // Cancelling may block, because a paused goroutine may hold the context's lock.
		}
	}
}

// think waits for a random time of up to about Load.ThinkTime, or until a burst begins, and keeps waiting while
// the callers are paused. It returns false if the context ends first.
func (wl *Workload) think(ctx context.Context) bool {
	if time.Now().After(wl.burstUntil) {
		select {
		case <-ctx.Done():
		case <-wl.burst:
		case <-time.After(rand.N(wl.world.Plan.Load.ThinkTime)):
		}
	}
	return seeded.Sleep(ctx, rand.N(burstThink)) && (!wl.paused || wl.think(ctx))
}

// call runs one caller, which sends random requests through a route until the context ends.
func (h *host) call(ctx context.Context, caller string, name plan.Route) {
	for via := h.newRoute(name); h.think(ctx); {
		r := h.drawRequest()
		if h.perform(ctx, caller, via, r, h.drawTimeout()) == nil && r.writes() && len(r.values) > 0 && rand.N(6) == 0 {
			// Read the key back at once, possibly from another host, because that is when a read is most likely to miss the write.
			read := h.draw(plan.Get)
			read.Range.Key = r.Command.Then[0].Key
			_ = h.perform(ctx, caller, seeded.OneOf(h.hosts...).newRoute(name), read, h.drawTimeout())
		}
		// These callers pause longer, because they are expensive or rarely find a bug.
		if name == plan.OneShotClient || name == plan.InvalidWriter {
			seeded.Sleep(ctx, rand.N(4*time.Second))
		}
	}
}

// sendCrowds sends many requests at once, now and then.
func (wl *Workload) sendCrowds(ctx context.Context) {
	size := wl.world.Plan.Load.CrowdSize
	for seeded.Sleep(ctx, rand.N(time.Duration(size)*250*time.Millisecond)) && wl.think(ctx) {
		wl.world.Result.Events["crowds"]++
		var all sync.WaitGroup
		h, via := seeded.OneOf(wl.hosts...), seeded.OneOf(plan.GoClient, plan.GoClient, plan.GRPC)
		for range size {
			all.Go(func() { _ = wl.perform(ctx, "a crowd", h.newRoute(via), wl.drawRequest(), wl.drawTimeout()) })
		}
		all.Wait()
	}
}

// drawTimeout returns a random timeout. Some timeouts expire during a healthy request, and others outlast a fault.
func (wl *Workload) drawTimeout() time.Duration {
	return rand.N(seeded.OneOf(wl.world.Plan.Load.Deadlines...))
}

// perform sends a request, and has the model check the outcome. It returns nil if the request was answered. The timeout is either a
// deadline, which the servers see, or a cancellation, which the servers can't foresee.
func (wl *Workload) perform(ctx context.Context, caller string, via route, r *request, timeout time.Duration) error {
	wl.busy++
	defer func() { wl.busy-- }()
	ctx, cancel := context.WithTimeout(ctx, seeded.OneOf(timeout, timeout, time.Hour))
	defer cancel()
	defer time.AfterFunc(timeout+1, cancel).Stop()
	if r.drawn {
		defer wl.mayGiveUp(cancel)()
	}
	back := seeded.LeaveTemporarily()
	r.Caller = caller
	wl.world.Model.Invoke(&r.Request)
	back()
	outcome, err := via(ctx, r)
	if wl.checkOutcome(r, outcome, err); outcome == model.Answered {
		return nil
	}
	return err
}

// Fill overwrites one key until it has sent total bytes or the time limit has passed, and then tries to delete the key.
func (wl *Workload) Fill(total int, limit time.Duration) {
	const valueBytes = 100_000
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	key, via := prefixes[1]+"fill", wl.hosts[0].viaClient
	for ; total > 0 && ctx.Err() == nil; total -= valueBytes {
		_ = wl.perform(ctx, "filler", via, wl.newPut(key, valueBytes), limit)
	}
	_ = wl.perform(context.Background(), "filler", via, newWrite(model.Delete).with(key, nil, 0), time.Second)
}

// Write sends one write of about valueBytes through a route, which may retry the write. A refusal because of a
// full quota counts as success.
func (wl *Workload) Write(ctx context.Context, via plan.Route, valueBytes int, timeout time.Duration) error {
	err := wl.perform(ctx, "steady", wl.hosts[0].newRoute(via), wl.newPut(prefixes[1]+"steady", valueBytes), timeout)
	if ReasonOf(err) == protocol.QuotaExceeded {
		return nil
	}
	return err
}

// WriteWithNewClient writes through a new client that knows all members, so that the outcome does not depend on any client's state.
func (wl *Workload) WriteWithNewClient() error {
	var servers []string
	for _, m := range wl.world.Members() {
		servers = append(servers, m.Address())
	}
	h := seeded.OneOf(wl.hosts...)
	c := h.newClient(servers, wl.world.Cluster)
	defer c.Close() //nolint:errcheck // Package world checks that no connection stays open.
	via := func(ctx context.Context, r *request) (model.Outcome, error) { return h.sendWith(ctx, c, r) }
	deletion := newWrite(model.Delete).with(wl.drawKey(), nil, 0) // A deletion succeeds even if the quota is full.
	return wl.perform(context.Background(), "a new client", via, deletion, 2*probeTimeout)
}

// probeTimeout is a generous timeout for a request that is expected to succeed.
const probeTimeout = 10 * time.Second

// AwaitService waits until the Go client of each host has completed a write, and every watcher has caught up.
func (wl *Workload) AwaitService() {
	for _, h := range wl.hosts {
		wl.world.Await(result.Recovers, "a write of the client at "+h.address, func() error {
			err := wl.perform(context.Background(), "probe", h.viaClient, wl.newPut(prefixes[0]+"probe", 0), probeTimeout)
			if ReasonOf(err) == protocol.QuotaExceeded {
				deletion := newWrite(model.Delete).with(wl.drawKey(), nil, 0)
				return wl.perform(context.Background(), "probe", h.viaClient, deletion, probeTimeout)
			}
			return err
		})
	}
	if len(wl.watchers) == 0 {
		return
	}
	revision := wl.world.Model.CurrentState().Revision
	wl.world.Await(result.WatchTimely, "the watchers", func() error { return wl.checkWatchers(revision) })
}

// Stop ends the callers and watchers, and closes the clients.
func (wl *Workload) Stop() {
	wl.stop()
	wl.tasks.Wait()
	for _, h := range wl.hosts {
		h.close()
	}
	for _, t := range wl.tenants {
		t.close()
	}
	for _, a := range wl.applications {
		a.close()
	}
}
