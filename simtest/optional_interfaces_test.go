package simtest_test

import (
	"io"
	"maps"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

// frozenNotes has the optional methods, and at most one mistake in them.
type frozenNotes struct {
	*notes
	mistake  string
	commands uint64 // counted since the start of the process, so not part of the replicated state
}

func (n *frozenNotes) Apply(index raft.Index, command []byte) []byte {
	n.commands++
	return n.notes.Apply(index, command)
}

func (n *frozenNotes) Freeze() statemachine.State {
	if n.mistake == "shallow copy" {
		return &notes{n.texts}
	}
	return &notes{maps.Clone(n.texts)}
}

func (n *frozenNotes) LoadFrom(from io.Reader) statemachine.Damage {
	saved, _ := io.ReadAll(from) // after a read error, Load rejects the truncated data
	if n.mistake == "short read" {
		saved = saved[1:]
	}
	return n.Load(saved)
}

func (n *frozenNotes) Digest() uint64 {
	if n.mistake == "digest of the history" {
		return n.commands
	}
	return uint64(statemachine.Checksum(0, n.body()))
}

func TestTheOptionalMethodsAreChecked(t *testing.T) {
	with := func(mistake string) simtest.Subject {
		s := subject()
		s.New = func() statemachine.Machine { return &frozenNotes{notes: newNotes(), mistake: mistake} }
		return s
	}
	if err := simtest.Check(with(""), 1, 5); err != nil {
		t.Error(err)
	}
	for mistake, says := range map[string]string{
		"shallow copy":          "Does Freeze share memory that Apply changes",
		"short read":            "refuses what its frozen state wrote",
		"digest of the history": "Digest is",
	} {
		t.Run(mistake, func(t *testing.T) { expect(t, with(mistake), "machine-snapshot", says) })
	}
}

func TestALoadThatKeepsPartsOfTheEarlierStateIsFound(t *testing.T) {
	for _, mistake := range []string{"", "Load merges", "LoadFrom merges"} {
		s := subject()
		s.New = func() statemachine.Machine { return &mergingNotes{newNotes(), mistake} }
		for seed := range slow.Pick[uint64](2, 10) {
			if err := simtest.Check(s, seed+1, seed+1); (err == nil) != (mistake == "") {
				t.Errorf("seed %d, with the mistake %q: %v", seed+1, mistake, err)
			}
		}
	}
}

// mergingNotes can merge a snapshot into its state instead of replacing the state. It keeps only the last note, so a
// merge brings a deleted note back.
type mergingNotes struct {
	*notes
	mistake string
}

func (n *mergingNotes) Apply(index raft.Index, command []byte) []byte {
	clear(n.texts)
	return n.notes.Apply(index, command)
}

func (n *mergingNotes) Load(from []byte) statemachine.Damage {
	return n.load(from, n.mistake == "Load merges")
}

func (n *mergingNotes) LoadFrom(from io.Reader) statemachine.Damage {
	saved, _ := io.ReadAll(from) // after a read error, Load rejects the truncated data
	return n.load(saved, n.mistake == "LoadFrom merges")
}

func (n *mergingNotes) load(from []byte, merges bool) statemachine.Damage {
	earlier := n.texts
	damage := n.notes.Load(from)
	if merges {
		maps.Copy(earlier, n.texts)
		n.texts = earlier
	}
	return damage
}

// cachingNotes has a bug: it clears its cache of query results at each command, but not when it loads a snapshot.
type cachingNotes struct {
	*notes
	answers map[string][]byte
}

func (n *cachingNotes) Apply(index raft.Index, command []byte) []byte {
	clear(n.answers)
	return n.notes.Apply(index, command)
}

func (n *cachingNotes) Query(question []byte) []byte {
	if _, known := n.answers[string(question)]; !known {
		n.answers[string(question)] = n.notes.Query(question)
	}
	return n.answers[string(question)]
}

func TestAnAnswerThatOutlivesALoadIsFound(t *testing.T) {
	s := subject()
	s.New = func() statemachine.Machine { return &cachingNotes{newNotes(), map[string][]byte{}} }
	if simtest.Check(s, 1, 3) == nil {
		t.Error("it passes")
	}
}
