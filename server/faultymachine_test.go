package server

import (
	"bytes"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// A keepingMachine changes its command, and keeps it.
type keepingMachine struct {
	fixtures.Letters
	kept []byte
}

func (m *keepingMachine) Apply(_ raft.Index, command []byte) []byte {
	command[0], m.kept = 'X', command
	return nil
}

func TestAMachineThatChangesOrKeepsItsCommandSharesNothingWithTheLog(t *testing.T) {
	m, e := new(keepingMachine), commandEntry("abc")
	applier.NewState(m).Apply(&e)
	logged := string(e.Data[applier.CommandHeaderBytes:])
	clear(e.Data)
	if logged != "abc" || string(m.kept) != "Xbc" {
		t.Errorf("the log has %q, and the machine %q", logged, m.kept)
	}
}

// A miscountingMachine writes more or less than its text, in two parts, and ignores errors.
type miscountingMachine struct {
	fixtures.Letters
	surplus int
}

func (m *miscountingMachine) Freeze() statemachine.State { return m }

func (m *miscountingMachine) WriteTo(to io.Writer) (int64, error) {
	_, _ = to.Write(make([]byte, len(m.Text)+min(m.surplus, 0)))
	_, _ = to.Write(make([]byte, max(m.surplus, 0)))
	return 0, nil
}

func TestAStateOfAnotherLengthThanItSaidNeverFillsItsSnapshot(t *testing.T) {
	for _, surplus := range []int{-1, 0, 1, 4, 5} {
		frozen := applier.NewState(&miscountingMachine{fixtures.Letters{Text: "abc"}, surplus}).Freeze()
		length, write := frozen.Bytes, frozen.Write
		var written bytes.Buffer
		err := write(&written)
		if exact := surplus == 0; (err == nil) != exact || (uint64(written.Len()) >= length) != exact {
			t.Errorf("with %+d bytes, %d of %d were written: %v", surplus, written.Len(), length, err)
		}
	}
}

func TestNoReadSeesAMachineThatHasRefusedASnapshot(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		image, whole := leadersSnapshot(applier.NewState(&fixtures.Letters{Text: "?"}), 5, 1)
		chunk := raft.Message{Kind: raft.SnapshotChunk, Index: 5, LogTerm: 1, Bytes: uint32(len(image)), Term: 1}
		s.deliver(s.sender(2), chunk, raft.Payload{Snapshot: whole, Chunk: image})
		s.completeWrites()
		r, served := newRequest(), false
		r.mode, r.read = raft.Stale, func() { served = true }
		s.enqueue(r)
		s.processPending()
		s.Equal("refused, served", []any{!s.applier.IsWhole(), served}, []any{true, false})
	})
}
