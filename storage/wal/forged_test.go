package wal_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// put replaces bytes of a file, behind the log's back.
func (r *rig) put(o wal.Operation) {
	r.tb.Helper()
	o.Number = 1 << 60
	r.disk.Submit(o)
	if _, err := r.disk.Perform(o.Number); err != nil {
		r.tb.Fatal(err)
	}
}

// forged is a copy of a rig's disk on which the header of the last batch with a write is changed, in both
// copies and with a right checksum, as a faulty program might have written it.
func (r *rig) forged(change func(header []byte)) *rig { return r.forgedIn(firstSegment, 1, change) }

// forgedIn is forged for the n-th batch from the end of a segment. Later ones get its new checksum.
func (r *rig) forgedIn(segment wal.File, n int, change func(header []byte)) *rig {
	content := make([]byte, r.options.SegmentBytes+4)
	r.disk.ReadAt(segment, content, 0)
	batches, other := batchesOf(content), r.copied()
	for _, batch := range batches[len(batches)-n:] {
		header := content[batch.begin:][:batch.end-batch.second]
		change(header)
		seal(header)
		other.put(wal.Operation{Kind: wal.Write, File: segment, Offset: batch.begin, Bytes: header})
		other.put(wal.Operation{Kind: wal.Write, File: segment, Offset: batch.second, Bytes: header})
		change = func(next []byte) { copy(next[40:], header[4:8]) }
	}
	return other
}

func TestNoHeaderWithARightChecksumMakesTheLogPanic(t *testing.T) {
	r := fresh(t)
	for _, write := range r.script() {
		write()
		r.Flush()
		r.drain()
		size := uint32(0)
		r.forged(func(header []byte) { size = binary.LittleEndian.Uint32(header[12:]) })
		for at := range min(size, 128) {
			if at < 56 && r.stored().Written != 3 || r.stored().Written > 9 {
				continue // the fixed part is the same in each batch, and later writes are of the same kinds
			}
			for _, value := range []byte{0, 0xff} {
				if other := r.forged(func(header []byte) { header[at] = value }); other.tryOpen() == nil {
					other.describe()
				}
			}
		}
	}
}

func TestAWriteThatCannotFollowThoseBeforeItIsRefused(t *testing.T) {
	const record = 56 // where the first one begins
	number := func(at int, value uint64) func([]byte) {
		return func(header []byte) { binary.LittleEndian.PutUint64(header[at:], value) }
	}
	truncation := func(*rig) raft.Write { return raft.Write{Kind: raft.WriteTruncate, Index: 5} }
	compaction := func(r *rig) raft.Write { return r.compaction(2) }
	entry := func(r *rig) raft.Write { return r.entries(2, "delta") }
	snapshot := func(r *rig) raft.Write { return r.taken(3, "state") }
	for _, c := range []struct {
		found  string
		write  func(*rig) raft.Write
		change func([]byte)
	}{
		{"a truncation must be", truncation, number(record+1, 2)},
		{"a truncation must be", truncation, number(record+1, 7)},
		{"a compaction must be", compaction, number(record+1, 1)},
		{"a compaction must be", compaction, number(record+1, 3)},
		{"without a gap", entry, number(record+1, 7)},
		{"it after write 7", entry, number(48, 9)},
		{"another one", entry, func(header []byte) { header[40]++ }},
		{"cut short", entry, func(header []byte) { header[12]-- }},
		{"cut short", entry, func(header []byte) { header[record+9] = 2 }},
		{"cut short", entry, func(header []byte) { header[record+9], header[record+26] = 2, 0 }}, // and a wrong checksum
		{"cut short", entry, func(header []byte) { header[record], header[12] = 99, record+1 }},
		{"cut short", snapshot, func(header []byte) { header[record+41] = raft.MaxMembers + 1 }},
		{"cut short", entry, func(header []byte) {
			header[record+21], header[record+30] = byte(raft.ConfigurationChange), raft.MaxMembers+1
			header[12]++
		}},
		{"in the middle of a segment", truncation, func(header []byte) { header[record], header[12] = 0x80, 255 }},
		{"only an empty store", snapshot, func(header []byte) {
			copy(header[record+17:], header[record+1:])
			header[record], header[12] = byte(raft.WriteIdentity), header[12]+16
		}},
	} {
		r := written(t, false)
		r.do(c.write(r))
		if found := damage(t, r.forged(c.change).tryOpen()).Found; !strings.Contains(found, c.found) {
			t.Errorf("found is %q, want %q", found, c.found)
		}
	}
}

func TestAHeaderWhoseSizesDisagreeIsNoHeader(t *testing.T) {
	r := written(t, false)
	want := r.describe()
	r.do(r.entries(2, "delta"))
	for name, change := range map[string]func([]byte){
		"a larger batch":   func(header []byte) { header[33] += 2 },
		"larger bodies":    func(header []byte) { header[37] += 2 },
		"a shorter header": func(header []byte) { header[12] = 7 },
		"other blocks":     func(header []byte) { header[10]++ },
	} {
		other := r.forged(change)
		other.open()
		equal(t, name, other.describe(), want)
	}
}

// flawedFiles fail one call that is not a read, and list the files backwards.
type flawedFiles struct {
	wal.Files
	failsIn int
}

var errDevice = errors.New("the device fails")

func (f *flawedFiles) next() error {
	if f.failsIn--; f.failsIn == -1 {
		return errDevice
	}
	return nil
}

func (f *flawedFiles) Settle() error { return errors.Join(f.Files.Settle(), f.next()) }

func (f *flawedFiles) List() ([]wal.File, error) {
	files, err := f.Files.List()
	slices.Reverse(files)
	return files, errors.Join(err, f.next())
}

func (f *flawedFiles) Size(file wal.File) (uint64, error) {
	size, err := f.Files.Size(file)
	return size, errors.Join(err, f.next())
}

func (f *flawedFiles) Written(file wal.File) (uint64, error) { return f.Size(file) }

func TestEveryErrorOfTheFileSystemKeepsALogFromOpening(t *testing.T) {
	r := written(t, false)
	for range 3 {
		r.do(r.entries(2, strings.Repeat("x", 4000)))
	}
	for count, _ := r.Segments(); count < 3; count, _ = r.Segments() {
		r.do(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 2}})
	}
	r.put(wal.Operation{Kind: wal.Create, File: wal.File{Kind: wal.SegmentFile, Number: 4}})
	for calls := 0; ; calls++ {
		other := r.copied()
		files := &flawedFiles{other.disk, calls}
		var err error
		if other.Log, _, err = wal.Open(r.options, files, other.disk); files.failsIn >= 0 {
			equal(t, "the error if no call fails", err, nil)
			equal(t, "the log, from files in another order", other.describe(), r.describe())
			return
		}
		equal(t, fmt.Sprintf("call %d fails, and %v says so", calls, err), errors.Is(err, errDevice), true)
	}
}

func TestOnlyOneBatchOfALaterVersionIsEnoughToRefuseALog(t *testing.T) {
	err := written(t, false).forged(func(header []byte) { header[8]++ }).tryOpen()
	if _, is := errors.AsType[*wal.VersionError](err); !is {
		t.Errorf("got %v", err)
	}
}

func TestAHeaderOfALaterVersionIsRecognizedAtTheVeryEndOfAFile(t *testing.T) {
	const fixedBytes = 56
	header := append([]byte("DWAL"), make([]byte, fixedBytes-4)...)
	header[8], header[12] = 99, fixedBytes
	seal(header)
	err := written(t, false).holding(secondSegment, string(header)).tryOpen()
	if _, is := errors.AsType[*wal.VersionError](err); !is {
		t.Errorf("got %v", err)
	}
}

// sparseFiles say that nothing was written to the second segment.
type sparseFiles struct{ wal.Files }

func (f sparseFiles) Written(file wal.File) (uint64, error) {
	if file == secondSegment {
		return 0, nil
	}
	return f.Size(file)
}

func TestAnUnreadableBlockThatWasNeverWrittenDoesNotKeepALogClosed(t *testing.T) {
	r := written(t, false).copied()
	r.disk.FailReads(secondSegment, 0)
	damage(t, r.copied().tryOpen())
	_, _, err := wal.Open(r.options, sparseFiles{r.disk}, r.disk)
	equal(t, "the error", err, nil)
}
