package wal_test

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/storage/wal"
)

// These tests are about a block of a torn batch that comes back after recovery has erased it.

// tear damages the last batch, whose header is at an offset, and restarts. It returns the write that brings that header back.
func (r *rig) tear(file wal.File, offset uint64) wal.Operation {
	r.tb.Helper()
	header := make([]byte, r.options.BlockBytes)
	if _, err := r.disk.ReadAt(file, header, offset); err != nil {
		r.tb.Fatal(err)
	}
	r.rot(r.stored().Last)
	r.reopen()
	r.drain()
	return wal.Operation{Kind: wal.Write, File: file, Offset: offset, Bytes: header}
}

func TestAStaleHeaderDoesNotHideTheBatchesThatItSpans(t *testing.T) {
	r := written(t, false)
	r.do(r.entries(2, strings.Repeat("t", 8<<10)))
	begin, _ := r.lastBatch()
	stale := r.tear(firstSegment, begin)
	r.do(r.entries(2, "acknowledged"))
	r.do(r.entries(2, "and another"))
	r.put(stale)
	refused := damage(t, r.tryOpen())
	equal(t, "the damaged file", refused.File, firstSegment)
	equal(t, "the offset", refused.Offset, begin)
}

func TestAStaleHeaderInTheNextSegmentDoesNotCutTheLastOneShort(t *testing.T) {
	r := written(t, false)
	for file := firstSegment; file == firstSegment; file, _, _, _ = r.Body(r.stored().Last) {
		r.do(r.taken(r.stored().Last, "state"))
		r.do(r.compaction(r.stored().Last))
		r.do(r.entries(2, strings.Repeat("t", 12<<10)))
	}
	stale := r.tear(secondSegment, 0)
	r.do(r.entries(2, "acknowledged"))
	r.WriteEndMarker()
	r.drain()
	file, _, _, _ := r.Body(r.stored().Last)
	equal(t, "the segment in which the log has continued", file, firstSegment)
	r.put(stale)
	equal(t, "the damaged file", damage(t, r.tryOpen()).File, secondSegment)
}

func TestATornBatchThatWasMisreadInTheNextSegmentIsErasedBeforeAnyWrite(t *testing.T) {
	for _, capacity := range []uint64{0, 150 << 10} { // the second leaves no space to reserve that segment again
		r := newRig(t, disk.New(disk.Options{}, always(1))) // a crash undoes all that was not synced in the directory
		r.options.Bytes = 1 << 20
		r.reopen()
		r.do(r.entries(1, strings.Repeat("x", 40_000)))
		r.do(r.entries(1, strings.Repeat("t", 30<<10)))
		r.put(wal.Operation{Kind: wal.Write, File: secondSegment, Bytes: make([]byte, 512+30<<10)})
		r.disk.ReadZerosOnce(secondSegment, 512+30<<10)
		r.disk.Limit(capacity)
		r.open()
		r.give(r.entries(2, "acknowledged"))
		r.Flush()
		for durable := uint64(0); durable < r.stored().Written; durable, _ = r.Durable() {
			r.step()
		}
		want := r.describe()
		r.disk.Crash()
		r.open()
		equal(t, "the write is kept", r.describe() == want, true)
	}
}

func TestAStaleHeaderDoesNotReplaceTheLastBatch(t *testing.T) {
	for _, torn := range []int{2 << 10, 30 << 10} { // the second begins the next segment
		r := fresh(t)
		r.options.Bytes = 1 << 20
		r.reopen()
		r.do(r.entries(1, strings.Repeat("x", 40_000)))
		r.do(r.entries(1, strings.Repeat("t", torn)))
		file, body, _, _ := r.Body(2)
		stale := r.tear(file, body-512)
		r.do(r.entries(2, "acknowledged"))
		r.put(stale)
		equal(t, "the damaged file", damage(t, r.tryOpen()).File, file)
	}
}

func TestAStaleHeaderWhoseDataSeemsWholeDoesNotHideLaterBatches(t *testing.T) {
	r := written(t, false)
	r.do(r.entries(2, strings.Repeat("t", 8<<10)))
	begin, _ := r.lastBatch()
	stale := r.tear(firstSegment, begin)
	r.WriteEndMarker()
	r.do(r.entries(2, "acknowledged"))
	r.put(stale)
	r.disk.FailReads(firstSegment, begin+512)
	equal(t, "the offset", damage(t, r.tryOpen()).Offset, begin)
}
