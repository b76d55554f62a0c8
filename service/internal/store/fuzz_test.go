package store

import (
	"bytes"
	"testing"

	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// FuzzMachine applies whatever commands stand in the log, and loads whatever a snapshot holds: a
// state that comes of it is saved and loaded as it is.
func FuzzMachine(f *testing.F) {
	put, err := kv.Put("key", []byte("value"))
	if err != nil {
		f.Fatal(err)
	}
	within := make([]byte, 1+session.HeaderBytes+len(put))
	within[0] = hosted.SessionCommand
	session.PutCommand(within[1:], 1, 1, len(put))
	copy(within[1+session.HeaderBytes:], put)
	m := newMachine(4, 4)
	m.Apply(1, []byte{hosted.SessionCommand, 1})
	m.Apply(2, within)
	f.Add(append([]byte{hosted.DirectCommand}, put...), within, samples.SnapshotOf(m))
	f.Add([]byte{}, []byte{hosted.SessionCommand}, []byte{})
	f.Fuzz(func(t *testing.T, first, second, snapshot []byte) {
		m := newMachine(4, 4)
		m.Load(snapshot)
		m.Apply(1<<40, first)
		m.Apply(1<<40+1, second)
		saved, again := samples.SnapshotOf(m), newMachine(4, 4)
		if damage := again.Load(saved); damage != statemachine.Intact || !bytes.Equal(samples.SnapshotOf(again), saved) {
			t.Errorf("a saved state is %v when it is loaded: %x", damage, saved)
		}
	})
}
