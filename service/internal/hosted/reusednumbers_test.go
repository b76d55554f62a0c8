package hosted

import (
	"bytes"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

func TestADroppedCommandKeepsTheResponseThatMembersCompareAndStaysKnown(t *testing.T) {
	m, open := NewCustom(kv.New(1)), []byte{SessionCommand, 0}
	session.PutOpen(open[1:])
	m.Apply(1, open)
	first := bytes.Clone(m.Apply(2, numberedPut(5, "a")))
	m.Apply(3, numberedPut(4, "overtaken"))
	if second := m.Apply(4, numberedPut(5, "b")); !bytes.Equal(first, second) {
		t.Errorf("the responses are %v and %v", first, second)
	}
	m.Apply(5, numberedPut(6, "b"))
	if m.reused.isDropped(numberedPut(5, "a")) || !m.reused.isDropped(numberedPut(5, "b")) || m.reused.isDropped(numberedPut(6, "b")) {
		t.Errorf("dropped: %v", m.reused.dropped)
	}
	if m.reused.isReused(1, 6) || m.reused.isReused(2, 5) {
		t.Error("commands with other numbers are hashed again")
	}
}

func TestAsManyRecentKeysAreKeptAsThereCanBeSessions(t *testing.T) {
	var r recent[bool]
	for key := range uint64(2*recentMax + 1) {
		r.put(key, true)
	}
	_, old := r.get(recentMax - 1)
	if _, kept := r.get(recentMax); old || !kept {
		t.Errorf("an old key: %v, a recent one: %v", old, kept)
	}
}

func TestAForgedDigestDoesNotPassForAnothersCommand(t *testing.T) {
	var reused reusedNumbers
	table, got := &NewCustom(kv.New(1)).Machine, []bool{}
	table.Apply(1, []byte{1})
	for _, value := range []string{"forged", "genuine", "forged"} {
		sent := numberedPut(1, value)
		reused.observe(table, sent, []byte{byte(session.Done)}, func(command []byte) (uint64, uint64) {
			return 7, fingerprintOf(command)
		})
		got = append(got, reused.isDropped(sent))
	}
	if want := []bool{false, true, false}; !slices.Equal(got, want) {
		t.Errorf("got the refusals %v, want %v", got, want)
	}
}

// numberedPut returns a command of session 1.
func numberedPut(sequence uint64, key string) []byte {
	header := make([]byte, 1+session.HeaderBytes)
	header[0] = SessionCommand
	session.PutCommand(header[1:], 1, sequence, 0)
	command, _ := kv.AppendPut(header, key, nil)
	return command
}
