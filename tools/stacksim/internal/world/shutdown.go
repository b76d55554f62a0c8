package world

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// lingerTime is how long ShutDown waits before it looks for leaks, because net/http closes some connections only after a delay.
const lingerTime = time.Minute

// silentConnectionTime is how long a server may take to close a silent connection (service/README.md). Until then, a
// client whose machine is gone may stay in a lock's queue.
const silentConnectionTime = 150 * time.Second

// hasWaiters reports whether a client may be waiting for a lock. A server that forwards such a request has no queue, and only
// the request's charge shows it.
func (m *Machine) hasWaiters() bool {
	if m.Process == nil {
		return false
	}
	counts := memcluster.InUse(m.Process.Service)
	return counts["queues for locks"]+counts["charged bytes"] > 0
}

// CheckIdle checks that no server still counts requests or other resources as in use after all clients have stopped.
func (w *World) CheckIdle() {
	closedAt := time.Now().Add(silentConnectionTime)
	time.Sleep(5 * time.Second) // After a change of leader, a waiter on a silent connection may be between two queues.
	for _, m := range w.Members() {
		for m.hasWaiters() && time.Now().Before(closedAt) {
			time.Sleep(time.Second)
		}
		w.Await(result.NoLeak, m.Name+" to count no requests", func() error {
			if _, err := m.Metrics(); err != nil {
				return err
			}
			for name, count := range memcluster.InUse(m.Process.Service) {
				if count != 0 {
					return fmt.Errorf("it counts %d %s", count, name)
				}
			}
			return nil
		})
	}
}

// Connect returns the network access for a client or an operator on a host. ShutDown checks that all its connections were closed.
func (w *World) Connect(host string) *memnet.Process {
	p := w.Network.Process(host)
	w.mustClose = append(w.mustClose, p)
	return p
}

// ShutDown stops all servers, and checks that no goroutine or connection has leaked. The simulator must stop its own goroutines
// first, because any goroutine other than the caller counts as a leak.
func (w *World) ShutDown() {
	w.Result.Simulated, w.ending = w.Now(), true
	for _, m := range w.Members() {
		if m.Process != nil {
			w.mustClose = append(w.mustClose, m.Process.network)
		}
		m.Stop()
	}
	time.Sleep(lingerTime)
	if count := seeded.Goroutines(); count > 0 {
		w.LogStacks()
		w.Fail(result.NoLeak, "%d goroutines are left %v after all programs were closed", count, lingerTime)
	}
	for _, p := range w.mustClose {
		if open := p.Unclosed(); len(open) > 0 {
			w.Fail(result.NoLeak, "a closed program has left open %s", strings.Join(open, ", "))
		}
	}
}

// LogStacks adds the stacks of all goroutines to the log, starting with the caller's. The stacks are not hashed, because they
// contain memory addresses, which vary between runs.
func (w *World) LogStacks() {
	stacks := make([]byte, 1<<20)
	_, _ = w.log.Write(stacks[:runtime.Stack(stacks, true)]) // The write fails only if the parent process is gone.
}
