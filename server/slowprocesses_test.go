//go:build unix

package server

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/statemachine"
)

// A delayingMachine reports these calls on standard error, where they survive the kill of its process.
const (
	slowCallPrefix = "slow call: "
	slowApply      = "apply"
	slowRead       = "read"
	slowInstall    = "load of a leader's snapshot"
)

const (
	slowCallTime = 25 * time.Millisecond  // The applier's stand-in begins after at most 10 ms.
	slowLoadTime = 250 * time.Millisecond // Heartbeats and entries arrive meanwhile.
	slowEvery    = 4                      // Fast commands between the slow ones make the two goroutines alternate.
)

// A delayingMachine delays calls, and reports those during which the applier's stand-in had the main loop. It is also the
// server's tracer, since only a span distinguishes a leader's snapshot from the server's own.
type delayingMachine struct {
	statemachine.Machine
	applier     *applier.Applier
	loadWasSlow bool
}

// wrap puts the machine around that of a server.
func (m *delayingMachine) wrap(s *runningServer) error {
	return s.withMachine(func(loop *mainLoop) {
		m.Machine, m.applier, s.machine.Machine = s.machine.Machine, loop.applier, m
	})
}

// delay sleeps, and reports whether the stand-in has taken over.
func (m *delayingMachine) delay(duration time.Duration) bool {
	time.Sleep(duration)
	return m.applier.IsSlow()
}

func (m *delayingMachine) Apply(index raft.Index, command []byte) []byte {
	if index%slowEvery == 0 && m.delay(slowCallTime) {
		fmt.Fprintln(os.Stderr, slowCallPrefix+slowApply)
	}
	return m.Machine.Apply(index, command)
}

func (m *delayingMachine) Query(question []byte) []byte {
	if m.delay(slowCallTime) {
		fmt.Fprintln(os.Stderr, slowCallPrefix+slowRead)
	}
	return m.Machine.Query(question)
}

func (m *delayingMachine) Load(from []byte) statemachine.Damage {
	m.loadWasSlow = m.delay(slowLoadTime)
	return m.Machine.Load(from)
}

// Sampled implements [Tracer].
func (*delayingMachine) Sampled(context.Context) Trace { return Trace{} }

// Ended implements [Tracer].
func (m *delayingMachine) Ended(span *Span) {
	if span.Name == "install snapshot" && m.loadWasSlow {
		fmt.Fprintln(os.Stderr, slowCallPrefix+slowInstall)
	}
}

// This test shows the race detector the stand-in under faults, in real time and with several processors.
func TestProcessesWithSlowMachinesLoadSnapshotsUnderFaults(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes real time")
	}
	r := processRunner{t: t, unit: 10 * time.Millisecond, slowCalls: map[string]int{}}
	runNamedScenarios(t, r, []string{
		"a lagging server catches up by snapshot",
		"a new leader goes on with a snapshot that the old one began to send",
		"a server that crashes while it is sent a snapshot catches up",
		"a snapshot takes the place of a log that differs",
		"servers compact, crash and lag under load",
		"a new server catches up by snapshot",
		"no stale read from a paused leader",
	})
	t.Logf("calls with the stand-in: %v", r.slowCalls)
	for _, call := range []string{slowApply, slowRead, slowInstall} {
		if got := r.slowCalls[call]; got == 0 {
			t.Errorf("%s: got %d calls with the stand-in, want at least 1", call, got)
		}
	}
}
