package applier

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestNothingIsAppliedOnceTheClusterRequiresANewerMachine(t *testing.T) {
	a := applierOf(new(fixtures.Letters))
	a.state.Apply(&raft.Entry{Index: 1, Data: EncodeMachineVersion(2)})
	expectError(t, a.Err(), "requires version 2 of the state machine")
}

func TestAMalformedCommandRaisesNoVersionOfTheMachine(t *testing.T) {
	for _, command := range [][]byte{EncodeMachineVersion(2)[:4], append(EncodeMachineVersion(2), 0)} {
		state := NewState(new(fixtures.Letters))
		if state.Apply(&raft.Entry{Data: command}); state.MachineVersion != 1 {
			t.Errorf("%x: got version %d, want 1", command, state.MachineVersion)
		}
	}
}

func TestTheStateOfANewerMachineIsNotLoaded(t *testing.T) {
	newer := stateWithAddresses(protocol.StreamsFeatureLevel)
	newer.MachineVersion = 2
	var backup bytes.Buffer
	err := backupfile.Write(&backup, backupfile.Header{MachineVersion: 2}, func(io.Writer) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range map[string][]byte{"a snapshot": fixtures.SnapshotOf(newer), "a backup": backup.Bytes()} {
		if got := applierOf(new(fixtures.Letters)).state.Load(bytes.NewReader(saved)); got != statemachine.UnknownVersion {
			t.Errorf("%s: got %v, want %v", name, got, statemachine.UnknownVersion)
		}
	}
}

func TestAMachineIsNotLoadedWithoutTheSessionsOfItsSnapshot(t *testing.T) {
	const sessionsAndState = "\x01\x00\x00\x00" + "?" + "a"
	body := append(new(Metadata).appendMetadata(nil, stateFormat.Version), sessionsAndState...)
	m := new(fixtures.Letters)
	got := NewState(m).readBody(stateFormat.Version, bytes.NewReader(body), new(loadedMetadata))
	if got == statemachine.Intact || m.Text != "" {
		t.Errorf("got %v and the state %q, want damage and no state", got, m.Text)
	}
}

func TestAStoredSnapshotThatIsNotLoadedIsAnError(t *testing.T) {
	_, open := storeSnapshot(t, twoChunks())
	log, state := open().log, NewState(statemachine.Adapt(new(ledger.Ledger)))
	expectError(t, state.LoadSnapshot(log, &raft.Snapshot{Index: 1, Size: open().bytesLeft}), "the snapshot at index 1, ")
}

// A functionMachine gives its commands to a function.
type functionMachine struct {
	fixtures.Letters

	apply func(command []byte)
}

func (m *functionMachine) Apply(_ raft.Index, command []byte) []byte {
	m.apply(command)
	return nil
}

func TestAMachineThatOverwritesItsCommandLeavesTheEntryAsItWas(t *testing.T) {
	e := &raft.Entry{Data: encodedCommand("a")}
	NewState(&functionMachine{apply: func(command []byte) { clear(command) }}).Apply(e)
	if want := encodedCommand("a"); !bytes.Equal(e.Data, want) {
		t.Errorf("got %q, want %q", e.Data, want)
	}
}

func expectPanic(t *testing.T, want string, do func()) {
	t.Helper()
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
			t.Errorf("got %q, want a panic with %q", got, want)
		}
	}()
	do()
}

// A server that went on would have skipped a part of the command.
func TestAPanicOfTheMachineIsPassedOnWithItsEntries(t *testing.T) {
	for batchEnd, want := range map[raft.Index]string{0: "at entry 3: broken", 5: "entries 3 to 5: broken"} {
		state := NewState(&functionMachine{apply: func([]byte) { panic("broken") }})
		state.batchEnd = batchEnd
		expectPanic(t, want, func() { state.Apply(&raft.Entry{Index: 3, Data: encodedCommand("a")}) })
	}
}

func TestTheStandInCannotUseTheMachineDuringAnotherCall(t *testing.T) {
	a := applierOf(new(fixtures.Letters))
	readInATurn := func() { a.standIn.takeTurn(func() { a.Call(func() {}) }) }
	expectPanic(t, "while it is not free", func() { a.Interruptibly(func() { a.Call(readInATurn) }) })
}

func TestTheTimeOfACallDoesNotIncludeEarlierCallsOfItsTurn(t *testing.T) {
	a := applierOf(new(fixtures.Letters))
	var got time.Duration
	a.Interruptibly(func() {
		a.Call(func() { a.standIn.takeTurn(func() {}) })
		a.Call(func() { got = a.CallTime(time.Now().Add(time.Hour)) })
	})
	if got != 0 {
		t.Errorf("got %v for a call that the stand-in has not seen yet, want 0", got)
	}
}
