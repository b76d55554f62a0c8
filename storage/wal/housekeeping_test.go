package wal_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

func (r *rig) filesOf(kind wal.FileKind) []wal.File {
	files, _ := r.disk.List()
	return slices.DeleteFunc(files, func(f wal.File) bool { return f.Kind != kind })
}

// idle lets a log do what it does when nothing is written.
func (r *rig) idle() {
	r.Flush()
	r.drain()
	r.WriteEndMarker()
	r.drain()
}

func TestAnIdleLogKeepsOneSnapshotAndNoTemporaryFile(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		r := fresh(t)
		for _, write := range r.script() {
			write()
		}
		r.idle()
		for i := range raft.Index(3) {
			r.do(r.entries(5, "entry"))
			r.taken(13+i, "a snapshot that is given up")
			r.give(raft.Write{Kind: raft.WriteChunk, Snapshot: foreign(99, 5, "given up"), Chunk: []byte("giv")})
			r.do(r.taken(13+i, "a snapshot"))
			if restarts {
				r.reopen()
			}
		}
		r.give(raft.Write{Kind: raft.WriteChunk, Snapshot: foreign(99, 5, "given up"), Offset: 4, Chunk: []byte("gap")})
		r.idle()
		equal(t, "snapshots", len(r.filesOf(wal.SnapshotFile)), 1)
		equal(t, "temporary files", len(r.filesOf(wal.TemporaryFile)), 0)
		want := r.describe()
		r.reopen()
		equal(t, "the log", r.describe(), want)
	}
}

func TestAFileThatACrashLeftIsReportedAndTakesNoNewOneAlong(t *testing.T) {
	r := written(t, true)
	left := []wal.File{{Kind: wal.TemporaryFile, Number: 3}, {Kind: wal.TemporaryFile, Number: 4}}
	for _, file := range left {
		r.put(wal.Operation{Kind: wal.Create, File: file})
	}
	r.reopen()
	equal(t, "removed", fmt.Sprint(r.report.Removed), fmt.Sprint(left))
	r.taken(3, "given up")
	r.do(r.taken(3, "taken while the old files wait to be removed"))
	r.idle()
	r.reopen()
	equal(t, "the snapshot", string(r.Chunk(0, 5)), "taken")
	equal(t, "temporary files", len(r.filesOf(wal.TemporaryFile)), 0)
}

func TestAReportCountsWhatWasReadAndWhatWasTorn(t *testing.T) {
	r := written(t, false)
	begin, end := r.lastBatch()
	whole := r.copied()
	whole.open()
	equal(t, "the report", fmt.Sprint(*whole.report), fmt.Sprint(wal.Report{Batches: 7, Segments: 1, Removed: whole.report.Removed}))
	_, body, _, _ := r.Body(5)
	r.disk.FlipBits(firstSegment, body, 1)
	r.open()
	equal(t, "batches", r.report.Batches, 6)
	equal(t, "the torn file", r.report.Torn, firstSegment)
	equal(t, "the torn offset", r.report.TornOffset, begin)
	equal(t, "the torn bytes are those of the batch", end-begin-512 < r.report.TornBytes && r.report.TornBytes <= end-begin, true)
}

func TestALostCopyOfAHeaderIsWrittenAgain(t *testing.T) {
	r := written(t, true)
	begin, end := r.lastBatch()
	for _, lost := range [][2]uint64{{begin, end - 512}, {end - 512, begin}} {
		other := r.copied()
		for _, at := range lost {
			other.disk.FlipBits(firstSegment, at+20, 1)
			other.reopen()
			equal(t, "headers with one copy", other.report.Copies, 1)
			other.reopen()
			equal(t, "headers with one copy, after the repair", other.report.Copies, 0)
			equal(t, "the log", other.describe(), r.describe())
		}
	}
}

func TestWhatRoomPromisesCanBeWrittenAndNoMore(t *testing.T) {
	r := &rig{tb: t, disk: disk.New(disk.Options{}, always(0)), options: small()}
	r.options.Bytes, r.options.Entries = 200<<10, 8*raft.MaxBatch
	r.open()
	r.do(founded())
	for room := r.Room(); room.Entries > 0; room = r.Room() {
		texts := make([]string, raft.MaxBatch)
		texts[0] = strings.Repeat("x", int(room.Bytes))
		r.give(r.entries(1, texts...)) // all wait in memory, and have to be put into segments
	}
	r.idle()
	held, most := r.Bytes()
	equal(t, "bytes", held, most)
	equal(t, "entries", uint32(r.stored().Last), r.options.Entries)
	equal(t, "the cause of a failure", r.Cause(), nil)
	count, bytes := r.Segments()
	equal(t, "segments", int(count), len(r.filesOf(wal.SegmentFile)))
	equal(t, "their bytes", bytes, uint64(count*r.options.SegmentBytes))
	for _, file := range r.filesOf(wal.SegmentFile) {
		size, _ := r.disk.Size(file)
		equal(t, "the size of a segment, which was reserved", size, uint64(r.options.SegmentBytes))
	}
	want := r.describe()
	r.reopen()
	equal(t, "the log is the same after a restart", r.describe() == want, true)
}

func TestALogThatHoldsMoreThanItsNewLimitsHasRoom(t *testing.T) {
	r := &rig{tb: t, disk: disk.New(disk.Options{}, always(0)), options: small()}
	r.options.Bytes, r.options.Entries = 200<<10, 8*raft.MaxBatch
	r.open()
	r.do(founded())
	for range 5 {
		r.do(r.entries(1, slices.Repeat([]string{strings.Repeat("x", 120<<10/5/raft.MaxBatch)}, raft.MaxBatch)...))
	}
	r.options.Bytes, r.options.Entries = 100<<10, 4*raft.MaxBatch
	r.reopen()
	equal(t, "room for entries", r.Room().Entries, r.options.Entries)
	r.do(r.entries(2, "next"))
}

func TestAFailedLogHasNoRoomAndAcknowledgesNothingMore(t *testing.T) {
	r := written(t, true)
	durable, _ := r.Durable()
	r.give(r.entries(2, "delta"))
	r.Flush()
	write := r.disk.Waiting()[0].Number
	r.disk.Perform(write)
	r.Complete(write, errDevice)
	r.drain() // the sync succeeds
	number, code := r.Durable()
	equal(t, "durable", number, durable)
	equal(t, "the code", code, raft.StorageFailed)
	equal(t, "room", r.Room(), raft.Room{})
	equal(t, "it needs an end marker", r.NeedsEndMarker(), false)
	equal(t, "bytes of the snapshot", len(r.Chunk(0, 5)), 0)
	r.taken(3, "state")
	equal(t, "operations", len(r.disk.Waiting()), 0)
}

func TestAReceivedSnapshotIsIntactOnlyAsTheOneThatWasAnnounced(t *testing.T) {
	r := written(t, true)
	s := foreign(9, 3, "received")
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Chunk: []byte("received")})
	equal(t, "intact", r.Intact(s), true)
	equal(t, "intact at another index", r.Intact(foreign(10, 3, "received")), false)
	equal(t, "intact with other bytes", r.Intact(foreign(9, 3, "Received")), false)
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: foreign(9, 3, "announced"), Chunk: []byte("received")})
	equal(t, "intact although another was announced", r.Intact(s), false)
}

func TestOptionsAtTheEndsOfTheirRangesAreAccepted(t *testing.T) {
	for options, accepted := range map[wal.Options]bool{
		{BlockBytes: 512}: true, {BlockBytes: 8192}: true, {SegmentBytes: 1 << 30}: true,
		{BlockBytes: 256}: false, {BlockBytes: 16384}: false, {BlockBytes: 1536}: false, {SegmentBytes: 1<<30 + 1<<16}: false,
	} {
		r := &rig{tb: t, disk: disk.New(disk.Options{}, always(0)), options: options}
		equal(t, fmt.Sprintf("%+v is accepted", options), r.tryOpen() == nil, accepted)
	}
}

func TestRecentEntriesAreReadFromMemoryHoweverManyCameBefore(t *testing.T) {
	r := fresh(t)
	r.options.CacheBytes = 4 << 10
	r.reopen()
	r.do(founded())
	for range 10 {
		r.do(r.entries(1, "entry"))
	}
	r.do(r.entries(1))
	file, offset, _, _ := r.Body(10)
	r.disk.FailReads(file, offset)
	equal(t, "entries read", r.Entries(10, 10, 100, make([]raft.Entry, 1)), 1)
}

func TestAWriteWaitsForFlushWhileOtherOperationsComplete(t *testing.T) {
	r := written(t, true)
	before, _ := r.Durable()
	r.give(r.entries(2, "delta"))
	var taken raft.Snapshot
	r.BeginSnapshot(3, 5)
	equal(t, "bytes left of a small snapshot", len(r.AddSnapshot([]byte("state"), &taken)), 0)
	r.drain()
	durable, _ := r.Durable()
	equal(t, "durable", durable, before)
}

func TestAFileOfAWrongSizeOrNumberIsRefusedUnlessACrashCanHaveLeftIt(t *testing.T) {
	r := written(t, true)
	longer := r.copied()
	longer.put(wal.Operation{Kind: wal.Write, File: r.filesOf(wal.SnapshotFile)[0], Offset: r.stored().Snapshot.Size, Bytes: []byte{0}})
	damage(t, longer.tryOpen())
	r.put(wal.Operation{Kind: wal.Create, File: wal.File{Kind: wal.SegmentFile, Number: 1<<32 + 1}})
	equal(t, "found", damage(t, r.tryOpen()).Found, "this name")

	begun := &rig{tb: t, disk: disk.New(disk.Options{}, always(0)), options: small()}
	begun.put(wal.Operation{Kind: wal.Create, File: firstSegment})
	begun.put(wal.Operation{Kind: wal.Allocate, File: firstSegment, Size: 4096})
	begun.open()
	begun.do(founded())
}

func TestTheNameOfEachFileIsParsedAndNoOther(t *testing.T) {
	for _, file := range []wal.File{{Kind: wal.IdentityFile}, firstSegment, {Kind: wal.SnapshotFile, Number: 1<<64 - 1}, {Kind: wal.TemporaryFile}} {
		parsed, is := wal.ParseFile(file.String())
		equal(t, file.String(), is && parsed == file, true)
	}
	for _, name := range []string{"", "lock", "log-1", "log-000000000000000A", "0000000000000001", "identity.part"} {
		_, is := wal.ParseFile(name)
		equal(t, name, is, false)
	}
}

func TestAWriteThatWaitsForItsFlushTakesThePlaceOfAnEndMarker(t *testing.T) {
	r := onASmallDisk(t, 4<<20)
	r.do(r.entries(1, "a"))
	equal(t, "needs one after a durable write", r.NeedsEndMarker(), true)
	r.give(r.entries(1, "b"))
	equal(t, "needs one while a write waits", r.NeedsEndMarker(), false)
}
