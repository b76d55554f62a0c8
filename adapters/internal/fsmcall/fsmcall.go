// Package fsmcall calls an FSM as hashicorp/raft does, for the server and for tests alike.
package fsmcall

import (
	"bytes"
	"errors"
	"io"

	"github.com/hashicorp/raft"
)

// Term is the term of every entry, since a state machine of Driftless is not given terms.
const Term = 1

// Apply applies entries: all in one call if the FSM is a BatchingFSM.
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

// Persist returns the bytes of a snapshot, and releases it.
func Persist(snapshot raft.FSMSnapshot) ([]byte, error) {
	defer snapshot.Release()
	var data bytes.Buffer
	if err := PersistTo(&data, snapshot); err != nil {
		return nil, err
	}
	return data.Bytes(), nil
}

// PersistTo writes a snapshot.
func PersistTo(to io.Writer, snapshot raft.FSMSnapshot) error {
	s := sink{data: to}
	if err := snapshot.Persist(&s); err != nil {
		return err
	}
	if s.cancelled {
		return errors.New("it cancelled the sink, and returned no error")
	}
	if s.writtenLate { // as by a deferred Flush, whose error is dropped
		return errors.New("it wrote after closing the sink, and returned no error: flush before Close")
	}
	return nil
}

// A sink passes a snapshot on. As with a file, the first of Close and Cancel counts.
type sink struct {
	data                           io.Writer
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

// ID implements [raft.SnapshotSink].
func (*sink) ID() string { return "driftless" }
