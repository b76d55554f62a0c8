package service

import (
	"bytes"
	"fmt"
	"testing"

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
		return simtest.Operation{Command: []byte{inSession, 1}}
	case draw == 1:
		return simtest.Operation{Command: append([]byte{direct}, put...)}
	case draw < 4 && own.response != nil:
		return simtest.Operation{Command: own.command, About: own.response}
	}
	own.sequence++
	wrapped := make([]byte, 1+session.HeaderBytes+len(put))
	wrapped[0] = inSession
	session.PutCommand(wrapped[1:], own.id, own.sequence, len(put))
	copy(wrapped[1+session.HeaderBytes:], put)
	own.command, own.response = wrapped, nil
	return simtest.Operation{Command: wrapped}
}

func TestCommandsWithAndWithoutASessionShareOneReplicatedStore(t *testing.T) {
	t.Parallel()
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
		before.Apply(1, append([]byte{direct}, put...))
		before.Apply(2, []byte{inSession, 1})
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
