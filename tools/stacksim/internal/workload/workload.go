// Package workload has the clients of a run. Callers read and write through the Go client, plain gRPC and HTTP, and
// watchers follow the changes. They use the product as its manual says, and live through all faults.
//
// Invariants:
//
//   - Every request is recorded in the world's history, with no more certainty than docs/reference/errors.md gives its caller.
//   - No two writes have the same value.
package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// Hosts are those of the clients.
var Hosts = []string{memcluster.Host(201), memcluster.Host(202)}

const (
	// Requests cost processor time, and most of them find nothing. So they come in bursts, when something happens.
	burstTime  = 60 * time.Millisecond
	burstThink = 30 * time.Millisecond
)

// A Workload is all clients.
type Workload struct {
	world       *world.World
	hosts       []*host
	watchers    []*watcher
	values      int
	lastCluster uint64 // the last one of which clients were told

	burstUntil time.Time
	burst      chan struct{} // closed when the next one begins
	process    seeded.Process
	stop       context.CancelFunc
	tasks      sync.WaitGroup
}

// Start starts the clients.
func Start(w *world.World) *Workload {
	ctx, stop := context.WithCancel(context.Background())
	l := &Workload{world: w, burst: make(chan struct{}), stop: stop}
	for n, address := range Hosts {
		h := l.newHost(address)
		l.hosts = append(l.hosts, h)
		for _, name := range []string{"a", "b"} {
			l.start(func() { l.call(ctx, fmt.Sprint("go-", n+1, name), h.viaClient) })
		}
		l.start(func() {
			l.call(ctx, fmt.Sprint("grpc-", n+1), (&direct{Workload: l, transport: grpcTransport{h}}).send)
		})
	}
	first, second := l.hosts[0], l.hosts[1]
	l.start(func() { l.call(ctx, "http-1", (&direct{Workload: l, transport: httpTransport{first}}).send) })
	l.start(func() { l.callRarely(ctx, "script-2", second.viaNewClient) })
	l.start(func() { l.callRarely(ctx, "mistaken-1", first.sendMistake) })
	if l.custom() {
		l.start(func() { l.call(ctx, "in-process", (&inProcess{Workload: l}).send) })
	} else {
		l.startWatcher(ctx, &watcher{name: "watch-1", read: first.viaClient, follow: first.watchViaClient})
		other := &watcher{name: "watch-2", prefix: prefixes[0], read: second.viaClient, follow: second.watchViaClient}
		if rand.N(2) == 0 {
			other.follow = httpTransport{second}.watch
		}
		l.startWatcher(ctx, other)
	}
	if w.Plan.Load.Locks {
		l.startCoordination(ctx)
	}
	return l
}

func (l *Workload) start(task func()) {
	l.tasks.Go(func() {
		l.process.Enter()
		task()
	})
}

func (l *Workload) custom() bool { return l.world.Plan.Cluster.Machine != plan.Store }

// Burst has all callers hurry for a moment.
func (l *Workload) Burst() {
	close(l.burst)
	l.burstUntil, l.burst = time.Now().Add(burstTime), make(chan struct{})
}

// think waits until a caller's next request, and returns false if the context ends first.
func (l *Workload) think(ctx context.Context) bool {
	if time.Now().After(l.burstUntil) {
		select {
		case <-ctx.Done():
		case <-l.burst:
		case <-time.After(rand.N(l.world.Plan.Load.Think)):
		}
	}
	return seeded.Sleep(ctx, rand.N(burstThink))
}

// call makes random requests.
func (l *Workload) call(ctx context.Context, caller string, via route) {
	for l.think(ctx) {
		r := l.drawRequest(caller)
		if r.Input.Kind == linearizability.Swap && rand.N(4) > 0 {
			read := l.newRequest(caller, linearizability.Get, r.Key)
			if l.perform(ctx, via, read, drawTimeout()) == nil {
				r.Input.Expected = read.Output.Revision
			}
		}
		_ = l.perform(ctx, via, r, drawTimeout()) // the history has the error
	}
}

// callRarely is call for routes that cost much or find little.
func (l *Workload) callRarely(ctx context.Context, caller string, via route) {
	for seeded.Sleep(ctx, rand.N(5*time.Second)) {
		_ = l.perform(ctx, via, l.drawRequest(caller), drawTimeout()) // as in call
	}
}

// drawTimeout lets some callers give up in the middle of a healthy request, and others sit out a fault.
func drawTimeout() time.Duration {
	return rand.N(time.Duration(seeded.OneOf(20, 300, 1000, 1000, 3000, 15_000)) * time.Millisecond)
}

// perform sends a request, and records it.
func (l *Workload) perform(ctx context.Context, via route, r *request, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l.world.History.Invoke(r.Operation)
	outcome, err := via(ctx, r)
	l.world.History.Return(r.Operation, outcome, err)
	return err
}

// Fill overwrites one key until it has sent some bytes, or a time has passed. Then it tries to delete the key.
func (l *Workload) Fill(total int, limit time.Duration) {
	const valueBytes = 100_000
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	key, via := prefixes[1]+"fill", l.hosts[0].viaClient
	for ; total > 0 && ctx.Err() == nil; total -= valueBytes {
		r := l.newRequest("filler", linearizability.Put, key)
		r.pad(valueBytes)
		_ = l.perform(ctx, via, r, limit) // as in call
	}
	_ = l.perform(context.Background(), via, l.newRequest("filler", linearizability.Delete, key), time.Second)
}

// Write has a Go client write a value of some length, in one call.
func (l *Workload) Write(ctx context.Context, valueBytes int, timeout time.Duration) error {
	r := l.newRequest("steady", linearizability.Put, prefixes[1]+"steady")
	r.pad(min(valueBytes, l.world.Plan.Load.ValueBytes))
	return l.perform(ctx, l.hosts[0].viaClient, r, timeout)
}

// probeTimeout is the time for one attempt of a request that must succeed in the end.
const probeTimeout = 10 * time.Second

// AwaitService waits until each Go client has written, and each watcher has got that far.
func (l *Workload) AwaitService() {
	var write *request
	for _, h := range l.hosts {
		l.world.Await(result.Recovers, "a write of the client at "+h.address, func() error {
			write = l.newRequest("probe", linearizability.Put, prefixes[0]+"probe")
			return l.perform(context.Background(), h.viaClient, write, probeTimeout)
		})
	}
	for _, w := range l.watchers {
		l.world.Await(result.WatchTimely, w.name, func() error {
			if w.present == nil || !w.present.Covers(write.Operation) {
				return fmt.Errorf("it has not reached revision %d", write.Output.Revision)
			}
			return nil
		})
	}
}

// ReadAll reads every key, which shows a write that was lost since the callers last looked.
func (l *Workload) ReadAll() {
	for after, more := "", true; more; {
		var read *request
		l.world.Await(result.Recovers, "a read of all keys", func() error {
			read = l.newRequest("probe", linearizability.Get, "")
			read.Page = &history.Page{After: after}
			return l.perform(context.Background(), l.hosts[0].viaClient, read, probeTimeout)
		})
		if more = read.Page.More; more {
			after = read.Page.Items[len(read.Page.Items)-1].Key
		}
	}
}

// Stop ends the callers and watchers, reads every key, and closes the clients.
func (l *Workload) Stop() {
	l.stop()
	l.tasks.Wait()
	l.ReadAll()
	for _, h := range l.hosts {
		h.close()
	}
}
