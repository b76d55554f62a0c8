package world

import (
	"strings"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// Callbacks are the methods of a custom machine that a server may call while it runs.
var Callbacks = []string{
	"Apply", "Query", "Version", "Needs", "SnapshotBytes", "Save", "Load", "Freeze", "Digest", "ExpectBatch",
	"Snapshot", "write", "release", "Commit", "Record",
}

// PanicKey is the key whose read makes a custom machine panic.
const PanicKey = "panics/"

// enter begins each call of a custom machine, any of which may be slow.
func (m *customMachine) enter(callback string) {
	host := m.host
	if m.closed {
		host.world.Fail(result.Invariants, "%s calls %s after its service was closed", host.Name, callback)
	}
	if delay := host.SlowCalls[callback]; delay > 0 {
		delete(host.SlowCalls, callback)
		host.world.Logf(host.Name, "CALL of %s takes %v", callback, delay)
		host.world.Result.Events["slow calls of a machine"]++
		host.world.Disturb(delay)
		time.Sleep(delay)
	}
}

// close is what a program does when Service.Close has returned.
func (m *customMachine) close() {
	m.closed = true
	if m.queriesBeside > 0 {
		m.host.world.Fail(result.Invariants, "the service of %s is closed while Config.Query runs", m.host.Name)
	}
}

func panicIfAsked(question string) {
	if strings.Contains(question, PanicKey) {
		panic("a question has met a bug of the program")
	}
}
