package hosted

import (
	"bytes"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// An overwritingMachine clears each command.
type overwritingMachine struct{ statemachine.Machine }

func (overwritingMachine) Apply(_ raft.Index, command []byte) []byte {
	clear(command)
	return nil
}

func TestACustomMachineCannotChangeTheBytesOfTheLog(t *testing.T) {
	entry := []byte{DirectCommand, 7}
	if NewCustom(overwritingMachine{kv.New(1)}).Apply(1, entry); entry[1] != 7 {
		t.Errorf("the entry has become %v", entry)
	}
}

// A text is a streaming state machine that appends its commands.
type text struct {
	bytes.Buffer

	isSaved bool
}

func (x *text) Query([]byte) []byte { return x.Bytes() }

func (x *text) Apply(_ raft.Index, command []byte) []byte {
	x.Write(command)
	return command
}

func (x *text) Restore(from io.Reader) error {
	_, err := x.ReadFrom(from)
	return err
}

func (x *text) Snapshot() (write func(io.Writer) error, release func(), err error) {
	frozen := x.String()
	return func(to io.Writer) error {
		x.isSaved = true
		_, err := io.WriteString(to, frozen)
		return err
	}, nil, nil
}

func TestASnapshotOfAnOldFeatureLevelIsStreamedWithTheSessionsOfItsMoment(t *testing.T) {
	state, restored := new(text), new(text)
	m, loaded := NewCustom(statemachine.Adapt(state)), NewCustom(statemachine.Adapt(restored))
	body := make([]byte, session.HeaderBytes+1)
	apply := func(index raft.Index, length int) { m.Apply(index, append([]byte{SessionCommand}, body[:length]...)) }
	apply(1, session.PutOpen(body))
	body[session.HeaderBytes] = 'a'
	apply(2, session.PutCommand(body, 1, 1, 1))
	frozen, table := m.Described().FreezeWhole(), m.AppendTable(nil)
	if state.isSaved {
		t.Error("got a state that was saved into memory, want one that waits for its stream")
	}
	apply(3, session.PutCommand(body, 1, 2, 1))
	var snapshot bytes.Buffer
	unsaved := frozen.Write(&snapshot)
	damage, err := loaded.Described().LoadWhole(&snapshot)
	if got := loaded.AppendTable(nil); damage != statemachine.Intact || restored.String() != "a" || !bytes.Equal(got, table) {
		t.Errorf("got %q and the table %x (%v, %v, %v), want \"a\" and %x", restored, got, unsaved, damage, err, table)
	}
}
