package wal_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// onASmallDisk is a log with little space, whose segments take large entries.
func onASmallDisk(t *testing.T, bytes uint64) *rig {
	t.Helper()
	r := newRig(t, disk.New(disk.Options{CapacityBytes: bytes}, always(0)))
	r.options.Bytes, r.options.Entries, r.options.SegmentBytes = 1<<30, 1<<20, 256<<10
	r.reopen()
	r.do(founded())
	return r
}

// fill appends entries for as long as they fit.
func (r *rig) fill() {
	r.tb.Helper()
	for range 10_000 {
		if room := r.Room(); room.Entries < 32 || room.Bytes < 5000 {
			return
		}
		r.do(r.entries(1, strings.Repeat("x", 5000)))
	}
	r.tb.Fatal("there is always room")
}

func TestALogLeavesAsMuchOfTheDiskFreeAsASnapshotTakes(t *testing.T) {
	const bytes = 700 << 10
	r := onASmallDisk(t, 4<<20)
	r.KeepFree(bytes)
	r.fill()
	last := r.stored().Last
	r.do(r.taken(last, strings.Repeat("s", bytes)))
	r.do(r.compaction(last))
	r.WriteEndMarker()
	r.drain()
	if room := r.Room(); room.Bytes < 100<<10 {
		t.Errorf("after a snapshot there is room for %+v", room)
	}
	r.KeepFree(0) // by default the log leaves as much as the present one takes
	r.fill()
	r.do(r.taken(r.stored().Last, strings.Repeat("s", bytes)))
}

func TestWithoutSpaceForAnotherSegmentHalfOfTheLastOneIsFilledAndMoreOnlyIfItIsLent(t *testing.T) {
	r := onASmallDisk(t, 1<<20)
	r.fill()
	count, bytes := r.Segments()
	if data, _ := r.Bytes(); data < 3*5000*10 || bytes != uint64(count)*256<<10 {
		t.Errorf("%d bytes of data are in %d segments", data, count)
	}
	before := r.stored().Last
	r.AllowReserve(32)
	r.fill()
	if lent := r.stored().Last - before; lent < 2 {
		t.Errorf("%d entries were lent", lent)
	}
	for term := range raft.Term(20) { // which must be written all the same
		r.do(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 2 + term}})
	}
	r.AllowReserve(0)
	equal(t, "room without a loan", r.Room(), raft.Room{})
	r.disk.Limit(0)
	equal(t, "asks for space again", r.NeedsEndMarker(), true)
	r.WriteEndMarker()
	r.drain()
	r.do(r.entries(1, strings.Repeat("x", 100<<10)))
}

func TestReservingMoreThanTheDiskCanSpareFailsWithNoSpace(t *testing.T) {
	d := disk.New(disk.Options{CapacityBytes: 1 << 20}, always(0))
	file := wal.File{Kind: wal.SegmentFile, Number: 1}
	for number, o := range []wal.Operation{
		{Kind: wal.Create, File: file},
		{Kind: wal.Allocate, File: file, Size: 1 << 19, Spare: 1<<19 + 1},
		{Kind: wal.Allocate, File: file, Size: 1 << 19, Spare: 1 << 19},
	} {
		o.Number = uint64(number)
		d.Submit(o)
		if _, err := d.Perform(o.Number); errors.Is(err, wal.ErrNoSpace) != (number == 1) {
			t.Errorf("operation %d: %v", number, err)
		}
	}
}

func TestAnEmptyStoreWithoutSpaceFailsInsteadOfWaitingForEver(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 1 << 10}, always(0)))
	r.drain()
	r.give(founded())
	r.Flush()
	r.drain()
	if !errors.Is(r.Cause(), wal.ErrNoSpace) {
		t.Errorf("the cause is %v", r.Cause())
	}

	r = newRig(t, disk.New(disk.Options{CapacityBytes: 1 << 10}, always(0)))
	r.drain()
	r.disk.Limit(0) // space that has become free since the store was opened is found
	r.do(founded())
}

func TestABacklogAfterAFullDiskTakesOnlyTheSpaceThatIsReserved(t *testing.T) {
	r := onASmallDisk(t, 1<<20)
	r.KeepFree(1)
	r.fill()
	r.disk.Limit(1<<20 + 256<<10) // for one more segment
	r.WriteEndMarker()
	r.drain()
	taken := 0
	for ; taken < 1000 && r.Room().Bytes >= 5000; taken++ { // faster than the disk
		r.give(r.entries(1, strings.Repeat("x", 5000)))
	}
	r.Flush()
	r.drain()
	if taken < 10 || r.Cause() != nil {
		t.Fatalf("after %d entries: %v", taken, r.Cause())
	}
	r.do(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 2}})
}

func TestARestartOnAFullDiskKeepsTheSegmentThatWasReserved(t *testing.T) {
	r := onASmallDisk(t, 1<<20)
	for range 12 {
		r.do(r.entries(1, strings.Repeat("x", 5000)))
	}
	r.disk.Limit((2*256 + 16) << 10) // another program has taken the rest
	for range 2 {
		r.reopen()
		r.drain()
		if room := r.Room(); room.Bytes < 100<<10 {
			t.Fatalf("after a restart there is room for %+v", room)
		}
	}
}
