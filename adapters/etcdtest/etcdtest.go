// Package etcdtest tests the apply loop of an application that uses etcd-raft. From an ordinary go test, it runs
// your code in simulated clusters whose servers crash, take snapshots and restore them.
//
// etcd-raft defines no interface for state machines, so your test wraps the application's code in a [Machine]. This
// package does not import etcd-raft, and therefore works with every version of it.
//
// The test checks that every server returns the same results as a reference state machine that has only applied the
// log. It never compares the bytes of snapshots. See docs/embed/other-libraries.md for a guide.
//
// Stable: programs that use this package keep working in every later release.
package etcdtest

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/driftless-raft/driftless/adapters/internal/harness"
)

// A Machine is what a program does with each Ready.
type Machine interface {
	// Apply handles an entry of CommittedEntries whose type is EntryNormal, and returns the
	// client's response, or nil. Indexes have no gaps. The data is empty in the entry that a new
	// leader appends.
	Apply(index uint64, data []byte) any
	// Snapshot returns the data for the storage's CreateSnapshot.
	Snapshot() ([]byte, error)
	// Restore replaces the state by the data of a snapshot, whose Metadata has that index.
	Restore(index uint64, data []byte) error
}

// A Subject is a machine under test, with its workload.
type Subject[M Machine] struct {
	// New returns a machine in its initial state, which shares no state with others.
	New func() M
	// Command returns the data of a proposal. It must choose by r alone. Few keys find more
	// than many.
	Command func(r *rand.Rand) []byte
	// Read returns all that clients can see of the state. It must not change it.
	Read func(machine M) any
	// Close releases a machine's files and goroutines. Optional.
	Close func(machine M)
}

// Run tests a subject with seeds 1 to 200 for at most a minute, or with those that
// DRIFTLESS_SEEDS names, such as 17 or 1-10000.
// A failure is reported with a test that repeats it.
func Run[M Machine](t testing.TB, s Subject[M]) {
	t.Helper()
	harness.Run(t, &harness.Subject{Library: library, Start: s.start, Command: s.Command, New: s.New, Read: s.Read})
}

var library = harness.Library{
	Apply: "Apply", Snapshot: "Snapshot", Persist: "Snapshot", Restore: "Restore",
	AllEntries: true,
	Code: `{{define "apply"}}{{$e := index .Entries 0}}
		{{with .Into}}{{.}} := {{end}}{{.Machine}}.Apply({{$e.Index}}, {{if $e.Command}}{{bytes $e.Data}}{{else}}nil{{end}})
	{{end}}
	{{define "snapshot"}}
		snapshot{{.Snapshot}}, err := {{.Machine}}.Snapshot()
		check(err)
	{{end}}
	{{define "persist"}}{{end}}
	{{define "restore"}}
		check({{.Machine}}.Restore({{.Index}}, snapshot{{.Snapshot}}))
	{{end}}`,
}

func (s *Subject[M]) start(string) *harness.Machine {
	m := s.New()
	return &harness.Machine{
		Value: m,
		Read:  func() any { return s.Read(m) },
		Apply: func(entries []harness.Entry) ([]any, error) {
			return []any{m.Apply(entries[0].Index, entries[0].Data)}, nil
		},
		Snapshot: func() (func() ([]byte, error), error) {
			data, err := m.Snapshot()
			return func() ([]byte, error) { return bytes.Clone(data), nil }, err
		},
		Restore: m.Restore,
		Close: func() error {
			if s.Close != nil {
				s.Close(m)
			}
			return nil
		},
	}
}
