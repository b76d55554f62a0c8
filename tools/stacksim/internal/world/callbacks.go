package world

import (
	"strings"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// Callbacks names the methods of a custom state machine that a fault can slow down through Machine.SlowCalls. The names "write" and
// "release" stand for the two functions that Snapshot returns.
var Callbacks = []string{
	"Apply", "Query", "Version", "Needs", "SnapshotBytes", "Save", "Load", "Freeze", "Digest", "ExpectBatch",
	"Snapshot", "write", "release", "Commit", "Record",
}

// PanicKey is a key that makes a custom state machine panic when a query asks for it.
const PanicKey = "panics/"

// enter is called by the state machine's methods that [Callbacks] names. It fails the run if the service has been closed, and
// sleeps if Machine.SlowCalls has a delay for the method.
func (m *customMachine) enter(callback string) {
	host := m.host
	if m.closed {
		host.world.Fail(result.Invariants, "%s calls %s after its service was closed", host.Name, callback)
	}
	if delay := host.SlowCalls[callback]; delay > 0 {
		delete(host.SlowCalls, callback)
		host.world.Logf(host.Name, "CALL of %s takes %v", callback, delay)
		host.world.Result.Events["slow calls of a machine"]++
		host.world.AllowFailures(delay)
		time.Sleep(delay)
	}
}

// close marks the state machine as closed, as an application would after Service.Close. No query may still be running then.
func (m *customMachine) close() {
	m.closed = true
	if m.concurrentQueries > 0 {
		m.host.world.Fail(result.Invariants, "the service of %s is closed while Config.Query runs", m.host.Name)
	}
}

func panicIfAsked(query string) {
	if strings.Contains(query, PanicKey) {
		panic("a question has met a bug of the program")
	}
}
