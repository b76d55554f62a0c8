// Package fsmcall calls an FSM in the same way as hashicorp/raft does. Both the adapter that runs an FSM on a server
// and the adapter that tests an FSM use it.
package fsmcall

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// Term is the term of every entry, because Driftless does not pass terms to a state machine.
const Term = 1

// Apply applies log entries to an FSM, and returns the responses. A BatchingFSM gets all entries in one call.
func Apply(fsm raft.FSM, logs []*raft.Log) []any {
	if batching, is := fsm.(raft.BatchingFSM); is {
		return batching.ApplyBatch(logs)
	}
	responses := make([]any, len(logs))
	for i, log := range logs {
		if store, is := fsm.(raft.ConfigurationStore); is && log.Type == raft.LogConfiguration {
			store.StoreConfiguration(log.Index, raft.DecodeConfiguration(log.Data))
		} else {
			responses[i] = fsm.Apply(log)
		}
	}
	return responses
}

// Persist writes a snapshot into memory, releases the snapshot, and returns its bytes.
func Persist(snapshot raft.FSMSnapshot, takenAt time.Time) ([]byte, error) {
	defer snapshot.Release()
	var data bytes.Buffer
	if err := PersistTo(&data, snapshot, takenAt); err != nil {
		return nil, err
	}
	return data.Bytes(), nil
}

// PersistTo writes a snapshot to a stream, and leaves releasing it to the caller. It also fails if the snapshot's
// Persist method cancels the sink or writes after closing it, even if that method returns no error.
func PersistTo(to io.Writer, snapshot raft.FSMSnapshot, takenAt time.Time) error {
	s := sink{data: to, takenAt: takenAt}
	if err := snapshot.Persist(&s); err != nil {
		return err
	}
	if s.cancelled {
		return errors.New("it cancelled the sink, and returned no error")
	}
	// A typical cause of a late write is a deferred Flush, whose error is ignored.
	if s.writtenLate {
		return errors.New("it wrote after closing the sink, and returned no error: flush before Close")
	}
	return nil
}

// A sink passes the bytes of a snapshot to a writer. As with hashicorp/raft's file sink, only the first call of Close
// or Cancel counts.
type sink struct {
	data                           io.Writer
	takenAt                        time.Time
	closed, cancelled, writtenLate bool
}

// Write implements [raft.SnapshotSink].
func (s *sink) Write(b []byte) (int, error) {
	if s.closed {
		s.writtenLate = s.writtenLate || len(b) > 0
		return 0, errors.New("the sink is closed")
	}
	return s.data.Write(b)
}

// Close implements [raft.SnapshotSink].
func (s *sink) Close() error {
	s.closed = true
	return nil
}

// Cancel implements [raft.SnapshotSink].
func (s *sink) Cancel() error {
	s.cancelled = s.cancelled || !s.closed
	return s.Close()
}

// ID implements [raft.SnapshotSink]. Both snapshot stores of hashicorp/raft name a snapshot TERM-INDEX-MILLISECONDS, and
// some FSMs read the time from that name. The index is always 1, because a state machine is not told a snapshot's index.
func (s *sink) ID() string { return fmt.Sprintf("%d-1-%d", Term, s.takenAt.UnixMilli()) }
