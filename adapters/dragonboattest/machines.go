package dragonboattest

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"github.com/driftless-raft/driftless/adapters/internal/harness"
)

func regular(value any) *harness.Machine {
	m, _ := value.(sm.IStateMachine)
	var lent []byte
	return &harness.Machine{
		Apply: func(entries []harness.Entry) ([]any, error) {
			lent = entries[0].Data
			result, err := m.Update(sm.Entry{Index: entries[0].Index, Cmd: lent})
			return []any{result}, err
		},
		Reclaim: func() { clear(lent) },
		Snapshot: func() (func() ([]byte, error), error) {
			return saver(func(w io.Writer, files *fileCollection) error { return m.SaveSnapshot(w, files, nil) }), nil
		},
		Restore: func(_ uint64, data []byte) error { return m.RecoverFromSnapshot(bytes.NewReader(data), nil, nil) },
		Close:   m.Close,
	}
}

func concurrent(value any) *harness.Machine {
	m, _ := value.(sm.IConcurrentStateMachine)
	adapted := batching(m.Update)
	adapted.Snapshot = func() (func() ([]byte, error), error) {
		prepared, err := m.PrepareSnapshot()
		return saver(func(w io.Writer, files *fileCollection) error { return m.SaveSnapshot(prepared, w, files, nil) }), err
	}
	adapted.Restore = func(_ uint64, data []byte) error { return m.RecoverFromSnapshot(bytes.NewReader(data), nil, nil) }
	adapted.Close = m.Close
	return adapted
}

// onDisk adapts an on-disk state machine. It calls Sync where dragonboat does: before each snapshot, and after each
// recovery.
func onDisk(value any) *harness.Machine {
	m, _ := value.(sm.IOnDiskStateMachine)
	adapted := batching(m.Update)
	adapted.Open = func() (uint64, error) { return m.Open(nil) }
	adapted.Snapshot = func() (func() ([]byte, error), error) {
		if err := m.Sync(); err != nil {
			return nil, syncError(err)
		}
		prepared, err := m.PrepareSnapshot()
		return saver(func(w io.Writer, _ *fileCollection) error { return m.SaveSnapshot(prepared, w, nil) }), err
	}
	adapted.Restore = func(_ uint64, data []byte) error {
		if err := m.RecoverFromSnapshot(bytes.NewReader(data), nil); err != nil {
			return err
		}
		return syncError(m.Sync())
	}
	adapted.Close = m.Close
	return adapted
}

func syncError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("in the Sync that goes with it: %w", err)
}

// batching adapts an Update method that takes a batch of entries. The result has only Apply and Reclaim, and the caller
// adds the other functions.
func batching(update func([]sm.Entry) ([]sm.Entry, error)) *harness.Machine {
	var lent []sm.Entry
	return &harness.Machine{
		Apply: func(entries []harness.Entry) ([]any, error) {
			lent = make([]sm.Entry, len(entries))
			for i, e := range entries {
				lent[i] = sm.Entry{Index: e.Index, Cmd: e.Data}
			}
			updated, err := update(lent)
			results := make([]any, len(updated))
			for i := range updated {
				results[i] = updated[i].Result
			}
			return results, err
		},
		Reclaim: func() { clear(lent) },
	}
}

// saver returns a function that saves a snapshot in memory.
func saver(save func(io.Writer, *fileCollection) error) func() ([]byte, error) {
	return func() ([]byte, error) {
		var data bytes.Buffer
		var files fileCollection
		switch err := save(&data, &files); {
		case errors.Is(err, sm.ErrSnapshotAborted):
			return nil, harness.ErrDeclined
		case files.used:
			return nil, errors.New("it called AddFile, which dragonboat allows but dragonboattest does not support")
		default:
			return data.Bytes(), err
		}
	}
}

type fileCollection struct{ used bool }

// AddFile implements [sm.ISnapshotFileCollection].
func (c *fileCollection) AddFile(uint64, string, []byte) { c.used = true }
