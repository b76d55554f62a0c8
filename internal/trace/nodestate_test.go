package trace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// forged is a journal of one segment, with all checksums right.
func forged(f testing.TB, state, inputs []byte) *bytes.Buffer {
	f.Helper()
	var file bytes.Buffer
	w := newBlockWriter(&file, journalMagic)
	w.header(field{"version", "2"}, field{"members", "16"})
	w.begin(segmentBlock)
	w.number(afterStart)
	w.pending = append(w.pending, state...)
	w.begin(inputsBlock)
	w.pending = append(w.pending, inputs...)
	if err := w.close(0); err != nil {
		f.Fatal(err)
	}
	return &file
}

// pairs are fields and their values as a journal holds them.
func pairs(numbers ...uint64) (state []byte) {
	for _, n := range numbers {
		state = binary.AppendUvarint(state, n)
	}
	return state
}

func TestAnUnknownFieldIsLeftOut(t *testing.T) {
	const unknown = 254
	file := forged(t, pairs(88, 7, unknown, 1, unknown|3<<8, 2), nil)
	if replayed, err := ReplayJournal(file, nil); replayed.Segments != 1 || replayed.Node.Term() != 7 {
		t.Errorf("%d segments, term %d, %v", replayed.Segments, replayed.Node.Term(), err)
	}
}

func TestAStateThatNoNodeCanHaveIsRefused(t *testing.T) {
	for name, state := range map[string][]byte{
		"half a pair":                  pairs(88),
		"a term of the log too many":   pairs(fieldRuns, raft.MaxTermRuns+1),
		"terms of the log in disorder": pairs(fieldLast, 9, fieldRuns, 2, fieldRuns+1, 5, fieldRuns+1|1<<8, 4),
		"a log beyond its end":         pairs(fieldLast, 3, fieldRuns, 1, fieldRuns+1, 5),
		"a leader without voters":      pairs(fieldRole, uint64(raft.Leader)),
		"a role beyond a byte":         pairs(fieldRole, 256),
		"a member too many":            pairs(131|40<<8, 1, 131, 0),
	} {
		var broken *Error
		if replayed, err := ReplayJournal(forged(t, state, nil), nil); !errors.As(err, &broken) || broken.Problem != Malformed || replayed.Segments != 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzNoStateMakesAReplayPanicOrHang(f *testing.F) {
	r, file := journalOf(f, 300, 0)
	if err := r.journal.Close(); err != nil {
		f.Fatal(err)
	}
	reader, err := newBlockReader(file, journalMagic)
	if err != nil {
		f.Fatal(err)
	}
	blocks := map[byte][]byte{}
	for {
		kind, err := reader.next()
		if kind == 0 || err != nil {
			break
		}
		if blocks[kind] == nil {
			blocks[kind] = bytes.Clone(reader.rest)
		}
	}
	f.Add(blocks[segmentBlock][1:], blocks[inputsBlock])
	f.Add(pairs(fieldRole, uint64(raft.Leader), fieldVoters, 1), blocks[inputsBlock])
	f.Fuzz(func(t *testing.T, state, inputs []byte) {
		ReplayJournal(forged(t, state[:min(len(state), blockTarget)], inputs[:min(len(inputs), blockTarget)]), nil)
	})
}
