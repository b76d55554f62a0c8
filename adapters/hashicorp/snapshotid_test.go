package hashicorp_test

import (
	"fmt"
	"io"
	"testing"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/hashicorp"
	"github.com/driftless-raft/driftless/statemachine"
)

// An idReadingFSM learns the time of a snapshot from the sink's ID, which hashicorp/raft forms as TERM-INDEX-MILLISECONDS.
type idReadingFSM struct{ milliseconds int64 }

func (*idReadingFSM) Apply(*hraft.Log) any                   { return nil }
func (f *idReadingFSM) Snapshot() (hraft.FSMSnapshot, error) { return f, nil }
func (*idReadingFSM) Restore(io.ReadCloser) error            { return nil }
func (*idReadingFSM) Release()                               {}

func (f *idReadingFSM) Persist(sink hraft.SnapshotSink) error {
	var term, index uint64
	if _, err := fmt.Sscanf(sink.ID(), "%d-%d-%d", &term, &index, &f.milliseconds); err != nil {
		return fmt.Errorf("the snapshot's ID is %q: %w", sink.ID(), err)
	}
	return sink.Close()
}

func TestAnFSMCanReadTheTimeFromItsSnapshotsID(t *testing.T) {
	for _, background := range []bool{false, true} {
		fsm, before := new(idReadingFSM), time.Now().UnixMilli()
		machine := hashicorp.New(hashicorp.Config{FSM: fsm, BackgroundPersist: background})
		err := statemachine.WriteState(statemachine.Freeze(machine), io.Discard)
		if after := time.Now().UnixMilli(); err != nil || fsm.milliseconds < before || fsm.milliseconds > after {
			t.Errorf("with BackgroundPersist %t: got the time %d and %v, want %d to %d", background, fsm.milliseconds, err, before, after)
		}
	}
}
