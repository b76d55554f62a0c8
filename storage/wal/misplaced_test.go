package wal_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/storage/wal"
)

func TestSegmentsThatWereSwappedAreRefused(t *testing.T) {
	sound := fresh(t)
	sound.options.Bytes = 1 << 20
	sound.reopen()
	sound.do(founded())
	for written := uint64(1); written <= 3; written++ {
		sound.do(sound.entries(1, strings.Repeat("x", 40_000))) // each in a segment of its own
		for a := uint64(1); a <= written; a++ {
			for b := a + 1; b <= written+1; b++ {
				t.Run(fmt.Sprintf("%d and %d of %d", a, b, written), func(t *testing.T) {
					r, aside := sound.copied(), wal.File{Kind: wal.TemporaryFile, Number: 99}
					one, other := wal.File{Kind: wal.SegmentFile, Number: a}, wal.File{Kind: wal.SegmentFile, Number: b}
					r.put(wal.Operation{Kind: wal.Rename, File: one, Target: aside})
					r.put(wal.Operation{Kind: wal.Rename, File: other, Target: one})
					r.put(wal.Operation{Kind: wal.Rename, File: aside, Target: other})
					damage(t, r.tryOpen())
				})
			}
		}
	}
}

func TestAnOnlySegmentThatWasEmptiedIsRefused(t *testing.T) {
	r := written(t, true)
	r.put(wal.Operation{Kind: wal.Create, File: firstSegment})
	equal(t, "the file", damage(t, r.tryOpen()).File, firstSegment)
}

func TestAStoreWhoseCreationIsInterruptedTwiceOpens(t *testing.T) {
	for steps := range 12 {
		r := fresh(t)
		r.do(founded())
		r.put(wal.Operation{Kind: wal.Write, File: firstSegment, Bytes: make([]byte, 64<<10)}) // the first batch was not durable
		r.open()
		for i := 0; i < steps && len(r.disk.Waiting()) > 0; i++ {
			r.step()
		}
		r.copied().open()
	}
}

func TestASnapshotWithoutAnyOtherFileIsRefusedAndKept(t *testing.T) {
	r := fresh(t)
	r.do(founded())
	r.do(r.entries(1, "a"))
	r.do(r.taken(1, "the only copy"))
	files, _ := r.disk.List()
	for _, file := range files {
		if file.Kind != wal.SnapshotFile {
			r.put(wal.Operation{Kind: wal.Remove, File: file})
		}
	}
	equal(t, "the file", damage(t, r.tryOpen()).File, firstSegment)
	equal(t, "operations", len(r.disk.Waiting()), 0)
}

func TestASnapshotGetsItsNameOnlyAfterTheFirstSegment(t *testing.T) {
	r := fresh(t)
	r.give(founded())
	r.give(r.entries(1, "a"))
	r.give(r.taken(1, "state"))
	r.Flush()
	for len(r.disk.Waiting()) > 1 { // all but the creation of the segment
		r.Complete(r.disk.Perform(r.disk.Waiting()[1].Number))
	}
	r.copied().open()
	r.drain()
	durable, _ := r.Durable()
	equal(t, "durable", durable, 3)
}

func TestBlocksOfAnEarlierStoreOfTheSameMemberDoNotDiscardTheLog(t *testing.T) {
	store := func(salt uint64, segments int) *rig {
		r := fresh(t)
		r.options.Bytes, r.options.Salt = 1<<20, salt
		r.reopen()
		r.do(founded())
		for range 3 {
			r.do(r.entries(1, fmt.Sprint(salt)))
		}
		for range segments - 1 {
			r.do(r.entries(1, strings.Repeat("x", 40_000)))
			r.do(r.entries(1, strings.Repeat("x", 40_000)))
			r.do(r.entries(1, "last"))
		}
		return r
	}
	for _, c := range []struct {
		name           string
		segments       int
		segment, bytes uint64
	}{
		{"the first header", 1, 1, 512},
		{"the first batch", 1, 1, 1024},
		{"the first two batches", 1, 1, 2560},
		{"the first segment", 2, 1, 64 << 10},
		{"the last segment", 2, 2, 64 << 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, file, stale := store(1, c.segments), wal.File{Kind: wal.SegmentFile, Number: c.segment}, make([]byte, c.bytes)
			if _, err := store(2, c.segments).disk.ReadAt(file, stale, 0); err != nil {
				t.Fatal(err)
			}
			r.put(wal.Operation{Kind: wal.Write, File: file, Bytes: stale})
			damage(t, r.tryOpen())
		})
	}
}

func TestAFirstHeaderOfAnEarlierStoreDoesNotHideTheBatchesThatItSpans(t *testing.T) {
	earlier, r, stale := fresh(t), fresh(t), make([]byte, 512)
	earlier.options.Salt++
	earlier.reopen()
	earlier.give(founded())
	earlier.do(earlier.entries(1, strings.Repeat("x", 10_000)))
	if _, err := earlier.disk.ReadAt(firstSegment, stale, 0); err != nil {
		t.Fatal(err)
	}
	r.do(founded())
	r.do(r.entries(1, "a"))
	r.put(wal.Operation{Kind: wal.Write, File: firstSegment, Bytes: stale})
	damage(t, r.tryOpen())
}

func TestAFirstSegmentOfAnEarlierStoreDoesNotHideANextOneWithASingleBatch(t *testing.T) {
	earlier, r, stale := fresh(t), fresh(t), make([]byte, 64<<10)
	earlier.options.Salt++
	earlier.reopen()
	earlier.do(founded())
	if _, err := earlier.disk.ReadAt(firstSegment, stale, 0); err != nil {
		t.Fatal(err)
	}
	r.options.Bytes = 1 << 20
	r.reopen()
	r.do(founded())
	for range 2 { // each in a segment of its own
		r.do(r.entries(1, strings.Repeat("x", 40_000)))
	}
	r.put(wal.Operation{Kind: wal.Write, File: firstSegment, Bytes: stale})
	damage(t, r.tryOpen())
}
