package applier

import (
	"bytes"
	"encoding/binary"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// recoveredLog returns the contents of a backup with a snapshot, which may be empty, and one command.
func recoveredLog(snapshot []byte) []byte {
	log, command := append(binary.LittleEndian.AppendUint64(nil, uint64(len(snapshot))), snapshot...), encodedCommand("b")
	log = binary.LittleEndian.AppendUint64(log, 9)
	return append(binary.LittleEndian.AppendUint32(log, uint32(len(command))), command...)
}

func TestARecoveredLogThatEndsWithinAnyPartIsDamaged(t *testing.T) {
	for _, snapshot := range [][]byte{nil, fixtures.SnapshotOf(stateWithAddresses(protocol.StreamsFeatureLevel))} {
		log := recoveredLog(snapshot)
		for length := range len(log) + 1 {
			got, _ := NewState(new(fixtures.Letters)).replayBackup(bytes.NewReader(log[:length]))
			if want := length == 8+len(snapshot) || length == len(log); (got == statemachine.Intact) != want {
				t.Errorf("%d bytes of %d: got %v, want intact = %t", length, len(log), got, want)
			}
		}
	}
}

// An unsavableLedger fails to write its snapshots.
type unsavableLedger struct{ ledger.Ledger }

func (*unsavableLedger) Snapshot() (write func(io.Writer) error, release func(), err error) {
	return func(io.Writer) error { return fixtures.ErrInjected }, nil, nil
}

// To go on would lose commands, or apply them twice after an interruption.
func TestARestoreEndsWithTheFailureOfItsDatabase(t *testing.T) {
	failAfterACommand := func(count int) error { return map[int]error{1: fixtures.ErrInjected}[count] }
	for _, c := range []struct {
		database statemachine.Streaming
		want     string
	}{
		{&recordedLedger{records: map[int][]byte{firstStateKey: nil}}, "can't be read"},
		{&recordedLedger{records: map[int][]byte{firstStateKey: append(emptyHead(), '?')}}, "can't be undone"},
		{new(unsavableLedger), fixtures.ErrInjected.Error()},
		{&ledger.Ledger{BeforeCommit: failAfterACommand}, "entry 9 can't be committed"},
	} {
		state := NewState(statemachine.Declared{Machine: statemachine.Adapt(c.database), CommitEachCommand: true})
		_, err := state.replayBackup(bytes.NewReader(recoveredLog(nil)))
		expectError(t, err, c.want)
	}
}
