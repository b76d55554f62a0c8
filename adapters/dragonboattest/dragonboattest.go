// Package dragonboattest tests a state machine that was written for dragonboat 4. From an ordinary go test, it runs
// the state machine in simulated clusters whose servers crash, take snapshots and restore them. It supports regular,
// concurrent and on-disk state machines.
//
//	func TestMachine(t *testing.T) {
//		dragonboattest.Run(t, dragonboattest.Subject[sm.IStateMachine]{
//			New:     func() sm.IStateMachine { return NewMachine(1, 1) },
//			Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "add %d", r.IntN(100)) },
//			Read:    func(m sm.IStateMachine) any { sum, _ := m.Lookup("sum"); return sum },
//		})
//	}
//
// The test checks that every server returns the same results as a reference state machine that has only applied the
// log. It never compares the bytes of snapshots.
//
// To catch an Update that retains memory it does not own, the test overwrites that memory after the call: Entry.Cmd
// for a regular state machine, and the slice of entries for the other two kinds. Snapshots with external files are
// not supported. See docs/embed/other-libraries.md for a guide.
//
// Stable: programs that use this package keep working in every later release.
package dragonboattest

import (
	"math/rand/v2"
	"reflect"
	"testing"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"github.com/driftless-raft/driftless/adapters/internal/harness"
)

// A Subject is a machine under test, with its workload. M implements IStateMachine,
// IConcurrentStateMachine or IOnDiskStateMachine.
type Subject[M any] struct {
	// New returns a regular or concurrent machine in its initial state, which shares no state
	// with others.
	New func() M
	// NewOnDisk is used instead of New for an on-disk machine, which must keep its files in the
	// directory. A restart is Close, then NewOnDisk with the same directory, then Open.
	NewOnDisk func(directory string) M
	// Command returns the Cmd of an entry. It must choose by r alone. Few keys find more than many.
	Command func(r *rand.Rand) []byte
	// Read returns all that clients can see of the state, by calls of Lookup. With -race it also
	// runs during Update, unless the machine is a regular one.
	Read func(machine M) any
}

// Run tests a subject with seeds 1 to 200 (on disk 1 to 10) for at most a minute, or with those
// that DRIFTLESS_SEEDS names, such as 17 or 1-10000.
// A failure is reported with a test that repeats it.
func Run[M any](t testing.TB, s Subject[M]) {
	t.Helper()
	subject := harness.Subject{Command: s.Command, New: s.New, Read: s.Read}
	create := func(string) M { return s.New() }
	var adapt func(any) *harness.Machine
	switch of := reflect.TypeFor[M](); {
	case of.Implements(reflect.TypeFor[sm.IStateMachine]()):
		subject.Library, adapt = regularLibrary, regular
	case of.Implements(reflect.TypeFor[sm.IConcurrentStateMachine]()):
		subject.Library, adapt = concurrentLibrary, concurrent
	case !of.Implements(reflect.TypeFor[sm.IOnDiskStateMachine]()):
		t.Fatalf("%v is no IStateMachine, IConcurrentStateMachine or IOnDiskStateMachine of dragonboat 4", of)
	case s.NewOnDisk == nil:
		t.Fatalf("%v is an IOnDiskStateMachine: the Subject needs NewOnDisk instead of New", of)
	default:
		subject.Library, adapt, subject.New, create = onDiskLibrary, onDisk, s.NewOnDisk, s.NewOnDisk
	}
	subject.Start = func(directory string) *harness.Machine {
		value := create(directory)
		m := adapt(value)
		m.Value, m.Read = value, func() any { return s.Read(value) }
		return m
	}
	harness.Run(t, &subject)
}
