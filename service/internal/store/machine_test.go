package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A caller is what a simulated client remembers: its session, and the last command in it with
// the response.
type caller struct {
	id, sequence      uint64
	command, response []byte
}

// nextCommand opens a session, and then mixes commands in it, new and repeated, with direct
// ones.
func nextCommand(c *simtest.Client) simtest.Operation {
	own, _ := c.Memory.(caller)
	if status, id, _ := session.ParseResponse(c.Last.Response); status == session.Opened && len(c.Last.Command) == 1+session.OpenBytes {
		own = caller{id: id}
	} else if bytes.Equal(c.Last.Command, own.command) && c.Last.Response != nil {
		own.response = c.Last.Response
	}
	defer func() { c.Memory = own }()
	put, err := kv.Put(fmt.Sprint(c.Draw(3)), []byte{byte(c.Draw(256))})
	if err != nil {
		panic(err)
	}
	switch draw := c.Draw(8); {
	case own.id == 0 || draw == 0:
		return simtest.Operation{Command: []byte{hosted.SessionCommand, 1}}
	case draw == 1:
		return simtest.Operation{Command: append([]byte{hosted.DirectCommand}, put...)}
	case draw < 4 && own.response != nil:
		return simtest.Operation{Command: own.command, About: own.response}
	}
	own.sequence++
	wrapped := make([]byte, 1+session.HeaderBytes+len(put))
	wrapped[0] = hosted.SessionCommand
	session.PutCommand(wrapped[1:], own.id, own.sequence, len(put))
	copy(wrapped[1+session.HeaderBytes:], put)
	own.command, own.response = wrapped, nil
	return simtest.Operation{Command: wrapped}
}

func TestCommandsWithAndWithoutASessionShareOneReplicatedStore(t *testing.T) {
	slow.Seeds(t, "1-5")
	simtest.Run(t, simtest.Subject{
		New:  func() statemachine.Machine { return newMachine(4, 16) },
		Next: nextCommand,
		Judge: func(o *simtest.Operation) error {
			first, repeated := o.About.([]byte)
			if status, _, _ := session.ParseResponse(o.Response); repeated && status != session.Ended && !bytes.Equal(o.Response, first) {
				return fmt.Errorf("a repeated command was answered with %x, and at first with %x", o.Response, first)
			}
			return nil
		},
	})
}

func TestASnapshotWithAnyNumberOfSessionsIsLoadedWhole(t *testing.T) {
	for _, sessions := range []int{16, sessionsMax, 3 * sessionsMax} {
		before := newMachine(1, sessions)
		put, err := kv.Put("key", []byte("value"))
		if err != nil {
			t.Fatal(err)
		}
		before.Apply(1, append([]byte{hosted.DirectCommand}, put...))
		before.Apply(2, []byte{hosted.SessionCommand, 1})
		saved := make([]byte, before.SnapshotBytes())
		before.Save(saved)
		m := newMachine(1, sessionsMax)
		if damage := m.Load(saved); damage != statemachine.Intact || m.Sessions() != 1 {
			t.Errorf("of %d sessions: %v, %d are open", sessions, damage, m.Sessions())
		}
		if item, _ := m.store.View().Get("key"); string(item.Value) != "value" {
			t.Errorf("of %d sessions: the key holds %q", sessions, item.Value)
		}
		again := make([]byte, m.SnapshotBytes())
		if m.Save(again); !bytes.Equal(again, saved) {
			t.Errorf("of %d sessions: what is saved again differs", sessions)
		}
	}
}

func TestACommandOfAnUnknownKindIsIgnored(t *testing.T) {
	m := newMachine(1, 2)
	before := samples.SnapshotOf(m)
	for _, command := range [][]byte{nil, {0, 1}, append([]byte{3}, samples.DirectPut("key")[1:]...)} {
		if response := m.Apply(1, command); response != nil || !bytes.Equal(samples.SnapshotOf(m), before) {
			t.Errorf("%x has the response %x, or has changed the machine", command, response)
		}
	}
}

// nextChange returns a channel that is closed by the next change of any key.
func nextChange(m *Machine) (woken <-chan struct{}) {
	m.withSleepers(func(s *sleepers) { woken = s.add(watchedKeys{}, s.revision).woken })
	return woken
}

func TestEachChangeWakesAllThatWaitAndUpdatesTheStoredBytes(t *testing.T) {
	source := newMachine(1, 2)
	source.Apply(1, samples.DirectPut("key"))
	source.Apply(2, []byte{hosted.SessionCommand, 1})
	for name, change := range map[string]func(*Machine){
		"a command":  func(m *Machine) { m.Apply(1, samples.DirectPut("key")) },
		"a snapshot": func(m *Machine) { m.Load(samples.SnapshotOf(source)) },
		"a stream":   func(m *Machine) { m.LoadFrom(bytes.NewReader(samples.SnapshotOf(source))) },
	} {
		m := newMachine(1, 2)
		first, second := nextChange(m), nextChange(m)
		change(m)
		if !m.mutex.TryLock() {
			t.Fatalf("%s leaves the machine locked", name)
		}
		m.mutex.Unlock()
		if later := nextChange(m); !isClosed(first) || !isClosed(second) || isClosed(later) {
			t.Errorf("%s wakes two earlier waiters: %v, %v; a later one: %v", name, isClosed(first), isClosed(second), isClosed(later))
		}
		if got, want := m.size.Load(), int64(source.store.SnapshotBytes()); got != want || source.Sessions() != 1 {
			t.Errorf("after %s %d bytes are stored, want %d", name, got, want)
		}
	}
}

func TestTheTableOfSessionsGrowsForASnapshotUpToALimit(t *testing.T) {
	source := newMachine(1, sessionsMax+1)
	source.Apply(1, []byte{hosted.SessionCommand, 1})
	saved := samples.SnapshotOf(source)
	whole, streamed := newMachine(1, 1), newMachine(1, 1)
	for m, damage := range map[*Machine]statemachine.Damage{whole: whole.Load(saved), streamed: streamed.LoadFrom(bytes.NewReader(saved))} {
		if damage != statemachine.Intact || !bytes.Equal(samples.SnapshotOf(m), saved) {
			t.Errorf("got %v, and %d sessions", damage, m.Sessions())
		}
	}
	small := newMachine(1, 1)
	if damage := small.Load(samples.SnapshotOf(newMachine(1, 2))); damage != statemachine.WrongShape {
		t.Errorf("a table that has less than the usual size: %v", damage)
	}
	for sessions, grows := range map[uint32]bool{sessionsMax: false, snapshotSessionsMax: true, snapshotSessionsMax + 1: false} {
		head := binary.LittleEndian.AppendUint32(make([]byte, session.CapacityBytes-4), sessions)
		if got := small.enlargedFor(session.CapacityOf(head)) != nil; got != grows {
			t.Errorf("for %d sessions it grows: %v", sessions, got)
		}
	}
}

func TestTheStoreMayBeReadWhileItChanges(t *testing.T) {
	m := newMachine(1, 2)
	index := raft.Index(0)
	for range 10 {
		for _, read := range []func(){func() { m.View() }, func() { nextChange(m) }, func() { m.Freeze() }} {
			var reader sync.WaitGroup
			reader.Go(read)
			index++
			m.Apply(index, samples.DirectPut("key"))
			reader.Wait()
		}
	}
	if got := m.View().Revision(); got != 30 {
		t.Errorf("the revision is %d", got)
	}
}

func isClosed(change <-chan struct{}) bool {
	select {
	case <-change:
		return true
	default:
		return false
	}
}
