package wal_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// These tests are about which operation waits for which.

var (
	secondSegment = wal.File{Kind: wal.SegmentFile, Number: 2}
	aTerm         = raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 2}} // takes two blocks
)

// drainOnly carries out the operations on files of a kind, and lets the others wait.
func (r *rig) drainOnly(kind wal.FileKind) {
	for {
		i := slices.IndexFunc(r.disk.Waiting(), func(o wal.Operation) bool { return o.File.Kind == kind })
		if i < 0 {
			return
		}
		r.Complete(r.disk.Perform(r.disk.Waiting()[i].Number))
	}
}

// nextSegment writes until a batch begins another segment.
func (r *rig) nextSegment() {
	r.tb.Helper()
	before, _ := r.Segments()
	for count := before; count == before; count, _ = r.Segments() {
		r.do(aTerm)
	}
}

func TestAWriteThatWaitsForAFileHoldsUpNoEarlierOne(t *testing.T) {
	received := foreign(9, 3, "received")
	for _, kind := range []raft.WriteKind{raft.WriteIdentity, raft.WriteSnapshot, raft.WriteInstall, raft.WriteInstallKeepLog} {
		r := fresh(t)
		r.drain()
		r.give(raft.Write{Kind: raft.WriteChunk, Snapshot: received, Chunk: []byte("received")})
		w := raft.Write{Kind: kind, Snapshot: received}
		switch kind {
		case raft.WriteIdentity:
			w = founded()
		case raft.WriteSnapshot:
			w = r.taken(0, "state")
		}
		r.give(w)
		r.Flush()
		r.drainOnly(wal.SegmentFile)
		if durable, _ := r.Durable(); durable != 1 {
			t.Errorf("before the file of a write of kind %d is durable, %d writes are", kind, durable)
		}
	}
}

func TestTheIdentityFileIsBegunOnceTheFirstSegmentIsDurable(t *testing.T) {
	r := fresh(t)
	r.give(founded())
	r.Flush()
	r.drainOnly(wal.SegmentFile)
	equal(t, "operations beside the sync of the directory", len(r.disk.Waiting()), 1)
}

func TestASegmentIsRemovedOneBatchAfterItsCompactionHoweverManyWereQueued(t *testing.T) {
	r := written(t, false)
	r.nextSegment()
	r.give(aTerm)
	r.give(r.taken(5, "state"))
	r.do(r.compaction(5))
	equal(t, "the oldest segment", r.filesOf(wal.SegmentFile)[0], firstSegment)
	r.idle()
	equal(t, "the oldest segment after the end marker", r.filesOf(wal.SegmentFile)[0], secondSegment)
}

func TestASegmentIsFilledToItsLastByte(t *testing.T) {
	r := fresh(t)
	r.do(aTerm)
	r.nextSegment()
	equal(t, "batches before the second segment", r.stored().Written-1, uint64(r.options.SegmentBytes/1024))
}

func TestABatchThatFindsTheDiskFullWaitsForARemovalThatIsDue(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 2*64<<10 + 16<<10}, always(0)))
	r.do(r.entries(1, "a"))
	r.do(r.taken(1, "state"))
	for r.stored().Written < 2*64-3 { // the entry has taken half a place more
		r.do(aTerm)
	}
	r.do(r.compaction(1))
	r.give(aTerm) // the last that fits
	r.Flush()
	r.do(aTerm)
}

func TestRoomOnAFullDiskCountsWhatWaitsToBeWritten(t *testing.T) {
	r := onASmallDisk(t, 300<<10)
	before := r.Room().Bytes
	r.give(r.entries(1, strings.Repeat("x", 5000)))
	queued := r.Room()
	r.Flush()
	r.drain()
	equal(t, "room once it is written", r.Room(), queued)
	equal(t, "it has shrunk", queued.Bytes <= before-5000, true)
}

func TestAnEmptyLogWithoutSpaceHasNoRoom(t *testing.T) {
	r := &rig{tb: t, disk: disk.New(disk.Options{}, always(0)), options: small()}
	r.open()
	r.drain()
	r.disk.Limit(1)
	r.open()
	r.drain()
	equal(t, "room", r.Room(), raft.Room{})
}

func TestEachFailedStepOfASnapshotIsThatSnapshotsAloneIfItLackedSpace(t *testing.T) {
	received := foreign(9, 3, "received")
	for _, kind := range []wal.OperationKind{wal.Create, wal.Write, wal.Sync, wal.Rename} {
		for _, cause := range []error{wal.ErrNoSpace, errDevice} {
			r := written(t, false)
			r.give(raft.Write{Kind: raft.WriteChunk, Snapshot: received, Chunk: []byte("received")})
			others := len(r.disk.Waiting()) // which complete last
			r.taken(3, "state")
			for len(r.disk.Waiting()) > others {
				o := r.disk.Waiting()[others]
				_, err := r.disk.Perform(o.Number)
				if o.Kind == kind {
					err = cause
				}
				r.Complete(o.Number, err)
			}
			r.drain()
			durable, err := r.Taken()
			survives := errors.Is(cause, wal.ErrNoSpace)
			if durable || errors.Is(err, cause) != survives || errors.Is(r.Cause(), cause) == survives || !r.Intact(received) {
				t.Errorf("%v fails with %q: durable is %v, the snapshot's error %v, and the log's %v", kind, cause, durable, err, r.Cause())
			}
		}
	}
}

func TestAFailedLogNeedsNoEndMarker(t *testing.T) {
	r := written(t, false)
	r.disk.Fail(wal.Sync)
	r.taken(3, "state")
	r.drain()
	equal(t, "it needs one", r.NeedsEndMarker(), false)
}

func TestAChunkBeyondItsSnapshotEndsTheTransfer(t *testing.T) {
	r := written(t, true)
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: foreign(9, 3, "short"), Chunk: []byte("longer")})
	equal(t, "temporary files", len(r.filesOf(wal.TemporaryFile)), 0)
}

func TestReceivingASnapshotAllocatesNothingForEachChunk(t *testing.T) {
	e := &endless{}
	l, _, err := wal.Open(wal.Options{CacheBytes: 1}, e, e)
	if err != nil {
		t.Fatal(err)
	}
	done, w := uint64(0), raft.Write{Kind: raft.WriteChunk, Snapshot: &raft.Snapshot{Size: 1 << 30}, Chunk: make([]byte, 100)}
	equal(t, "allocations", testing.AllocsPerRun(100, func() {
		w.Number++
		l.Write(&w)
		l.Flush()
		w.Offset, done = w.Offset+100, e.drain(l, done)
	}), 0)
}

func TestOnlyAnEmptyStoreTakesAnIdentityAndNoneACompactionBeyondItsLog(t *testing.T) {
	beyond := func(r *rig) raft.Write { return r.taken(5, "state") }
	for name, c := range map[string]struct {
		first  func(*rig) raft.Write
		second raft.Write
	}{
		"an identity after an entry":   {func(r *rig) raft.Write { return r.entries(1, "a") }, founded()},
		"a second identity":            {func(*rig) raft.Write { return founded() }, founded()},
		"an identity after a snapshot": {beyond, founded()},
		"a compaction beyond the log":  {beyond, raft.Write{Kind: raft.WriteCompact, Index: 5}},
	} {
		r := fresh(t)
		r.do(c.first(r))
		func() {
			defer func() { equal(t, name+" panics", recover() != nil, true) }()
			r.give(c.second)
		}()
	}
}

func TestAnIdentityReplacesASnapshotOfTheEmptyLog(t *testing.T) {
	r := fresh(t)
	r.do(r.taken(0, "state"))
	r.do(founded())
	equal(t, "the snapshot", string(r.Chunk(0, 5)), "")
}

func TestABodyHasAPlaceOnceItIsDurableThoughItReplacedOneOfAWaitingBatch(t *testing.T) {
	r := fresh(t)
	r.options.BatchBytes = 4
	r.reopen()
	r.give(r.entries(1, "old"))
	r.give(raft.Write{Kind: raft.WriteTruncate, Index: 1})
	r.give(r.entries(2, "new"))
	for r.Flush(); len(r.disk.Waiting()) > 0; r.step() {
		durable, _ := r.Durable()
		_, _, _, placed := r.Body(1)
		equal(t, "placed", placed, durable == 3)
	}
	_, _, _, placed := r.Body(1)
	equal(t, "placed in the end", placed, true)
	equal(t, "the body", r.bodies()[1], "new")
}

func TestASnapshotThatIsGivenUpIsRemovedWithoutWaitingForASync(t *testing.T) {
	r := written(t, true)
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: foreign(9, 3, "received"), Chunk: []byte("rece")})
	r.give(anIgnoredChunk)
	r.Flush()
	r.drainOnly(wal.TemporaryFile)
	equal(t, "temporary files", len(r.filesOf(wal.TemporaryFile)), 0)
}

func TestASnapshotWhoseNameCannotBeSyncedIsNotDurable(t *testing.T) {
	r := written(t, true)
	r.taken(3, "state")
	r.drainOnly(wal.TemporaryFile)
	r.disk.Fail(wal.Sync)
	r.drain()
	durable, _ := r.Taken()
	equal(t, "durable", durable, false)
}

func TestNoEndMarkerIsNeededWhileABatchIsOnItsWay(t *testing.T) {
	r := written(t, false)
	r.give(aTerm)
	r.Flush()
	equal(t, "it needs one", r.NeedsEndMarker(), false)
}

func TestASnapshotThatIsGivenUpGetsNoName(t *testing.T) {
	r, renames := written(t, true), 0
	r.taken(3, "given up")
	for r.taken(3, "state"); len(r.disk.Waiting()) > 0; r.step() {
		if r.disk.Waiting()[0].Kind == wal.Rename {
			renames++
		}
	}
	equal(t, "renames", renames, 1)
}

func TestASnapshotIsReadWhileItsRenameIsNotYetReported(t *testing.T) {
	r := written(t, true)
	r.give(r.taken(3, "state"))
	for r.disk.Waiting()[0].Kind != wal.Rename {
		r.step()
	}
	r.disk.Perform(r.disk.Waiting()[0].Number)
	equal(t, "the snapshot", string(r.Chunk(0, 5)), "state")
}

func TestAnIdentityNeedsNoSpaceForASecondSegment(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 100 << 10}, always(0)))
	r.do(aTerm)
	r.do(founded())
}

func TestAWriteDoesNotJoinAnEndMarkerThatWaitsForTheRepairOfAHeader(t *testing.T) {
	r, magic := written(t, false), make([]byte, 4)
	begin, _ := r.lastBatch()
	r.put(wal.Operation{Kind: wal.Write, File: firstSegment, Offset: begin, Bytes: []byte("d")})
	r.open()
	r.WriteEndMarker()
	r.do(aTerm)
	equal(t, "it needs another", r.NeedsEndMarker(), true)
	r.disk.ReadAt(firstSegment, magic, begin)
	equal(t, "the magic number", string(magic), "DWAL")
}

func TestASnapshotThatIsGivenUpBeforeItsFileIsCreatedIsRemoved(t *testing.T) {
	r := written(t, true)
	r.BeginSnapshot(3, 5)
	r.BeginSnapshot(3, 5)
	r.drain()
	equal(t, "temporary files", len(r.filesOf(wal.TemporaryFile)), 1)
}

func TestFilesThatWereObsoleteBeforeARestartAreRemovedAfterOneBatch(t *testing.T) {
	r, left := fresh(t), wal.File{Kind: wal.SnapshotFile, Number: 9}
	r.do(aTerm)
	r.nextSegment()
	r.put(wal.Operation{Kind: wal.Create, File: left})
	r.reopen()
	equal(t, "the snapshot is reported", slices.Contains(r.report.Removed, left), true)
	r.idle()
	equal(t, "the oldest segment", r.filesOf(wal.SegmentFile)[0], secondSegment)
}
