package osfile_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A store is a small log on real files, with its expected entries.
type store struct {
	directory string
	segment   string // its one file
	bytes     []byte // of that, up to where there are only zeros
	entries   [][]byte
}

var smallLog = wal.Options{SegmentBytes: 64 << 10, BlockBytes: 512}

// newStore writes a log of a few batches, the last of them sealed.
func newStore(t *testing.T) *store {
	t.Helper()
	s := &store{directory: t.TempDir()}
	if memory, err := os.MkdirTemp("/dev/shm", "damage"); err == nil { // thousands of syncs follow
		t.Cleanup(func() { _ = os.RemoveAll(memory) })
		s.directory = memory
	}
	log, directory, err := s.open()
	if err != nil {
		t.Fatal(err)
	}
	number := uint64(0)
	write := func(w raft.Write) {
		number++
		w.Number = number
		log.Write(&w)
		log.Flush()
		directory.Perform(log)
	}
	founders := raft.Configuration{Voters: 1, Members: [raft.MaxMembers]raft.Member{{ID: 1, Incarnation: 1}}}
	write(raft.Write{Kind: raft.WriteIdentity, Identity: raft.Identity{Cluster: 7, Self: founders.Members[0]}, Snapshot: &raft.Snapshot{Configuration: founders}})
	for index := range 5 {
		data := bytes.Repeat([]byte{byte('a' + index)}, 300)
		s.entries = append(s.entries, data)
		write(raft.Write{Kind: raft.WriteEntries, Entries: []raft.Entry{{Index: raft.Index(index + 1), Term: 1, Data: data}}})
	}
	log.WriteEndMarker()
	directory.Perform(log)
	if err := directory.Close(); err != nil {
		t.Fatal(err)
	}
	s.segment = filepath.Join(s.directory, wal.File{Kind: wal.SegmentFile, Number: 1}.String())
	if s.bytes, err = os.ReadFile(s.segment); err != nil {
		t.Fatal(err)
	}
	s.bytes = bytes.TrimRight(s.bytes, "\x00")
	return s
}

func (s *store) open() (*wal.Log, *osfile.Directory, error) {
	directory, err := osfile.Open(s.directory)
	if err != nil {
		return nil, nil, err
	}
	log, _, err := wal.Open(smallLog, directory, directory)
	if err != nil {
		return nil, directory, err
	}
	directory.Perform(log)
	return log, directory, nil
}

// The possible outcomes of damage.
const (
	whole    = "as it was"
	repaired = "an entry to be fetched from a peer"
	refused  = "refused with an error"
)

// outcome opens the store with other bytes in its segment, and returns the result.
func (s *store) outcome(content []byte) (string, error) {
	if err := os.WriteFile(s.segment, content, 0o600); err != nil {
		return "", err
	}
	log, directory, err := s.open()
	defer directory.Close()
	if err != nil {
		if len(err.Error()) < 20 {
			return "", fmt.Errorf("refused without an explanation: %w", err)
		}
		return refused, nil
	}
	var stored raft.Stored
	log.Stored(&stored)
	if int(stored.Last) != len(s.entries) {
		return "", fmt.Errorf("%d entries of %d", stored.Last, len(s.entries))
	}
	result := whole
	for index := raft.Index(1); index <= stored.Last; index++ {
		var entry [1]raft.Entry
		switch {
		case log.Entries(index, index, 1<<20, entry[:]) == 1 && bytes.Equal(entry[0].Data, s.entries[index-1]):
		case log.Room().Damaged == index:
			return repaired, nil
		default:
			return "", fmt.Errorf("entry %d is %q", index, entry[0].Data)
		}
	}
	return result, nil
}

var everyByte = flag.Bool("every-byte", false, "damage a log at each of its bytes in turn, instead of a sample")

// step is how far apart the damaged bytes are: 1 is all of them.
func step() int {
	if *everyByte {
		return 1
	}
	return 37
}

func TestALogWithAFlippedBitIsNeverReadWrongly(t *testing.T) {
	s := newStore(t)
	outcomes := map[string]int{}
	for at := 0; at < len(s.bytes); at += step() {
		content := make([]byte, smallLog.SegmentBytes)
		copy(content, s.bytes)
		content[at] ^= 1 << (at % 8)
		outcome, err := s.outcome(content)
		if err != nil {
			t.Errorf("byte %d: %v", at, err)
		}
		outcomes[outcome]++
	}
	t.Logf("of %d bytes: %v", len(s.bytes), outcomes)
	if outcomes[whole] == 0 || outcomes[repaired] == 0 {
		t.Error("some damage should do no harm, and some should be repaired")
	}
}

func TestATruncatedLogIsNeverReadWrongly(t *testing.T) {
	s := newStore(t)
	outcomes := map[string]int{}
	for length := 1; length < len(s.bytes); length += step() { // an empty log has no identity, and never votes
		outcome, err := s.outcome(s.bytes[:length])
		if err != nil {
			t.Errorf("%d bytes: %v", length, err)
		}
		outcomes[outcome]++
	}
	t.Logf("of %d bytes: %v", len(s.bytes), outcomes)
}
