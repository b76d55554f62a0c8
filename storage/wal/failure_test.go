package wal_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAfterAFailedSyncNothingIsBelieved(t *testing.T) {
	r := fresh(t)
	r.do(founded())
	r.give(r.entries(1, "a"))
	r.Flush()
	r.give(r.entries(1, "b"))
	r.Flush()
	r.disk.Fail(wal.Sync)
	r.drain()
	number, code := r.Durable()
	equal(t, "durable", number, 1)
	equal(t, "code", code, raft.StorageFailed)
	equal(t, "room", r.Room(), raft.Room{})
	var failed *wal.OperationError
	if !errors.As(r.Cause(), &failed) || failed.File != firstSegment || !strings.Contains(failed.Error(), "restart") {
		t.Errorf("the cause is %v", r.Cause())
	}
	r.give(r.entries(1, "c"))
	r.Flush()
	r.WriteEndMarker()
	r.taken(1, "state")
	r.give(raft.Write{Kind: raft.WriteChunk, Snapshot: foreign(9, 2, "received"), Chunk: []byte("rec")})
	equal(t, "operations submitted after the failure", len(r.disk.Waiting()), 0)
	number, code = r.Durable()
	equal(t, "durable later", number, 1)
	equal(t, "code later", code, raft.StorageFailed)
}

// Linux takes the pages for clean after a sync that failed: the process that starts
// next would read from the cache what the disk does not have.
func TestARestartAfterAFailedSyncBelievesTheDiskAndNotTheCache(t *testing.T) {
	for seed := range 50 {
		choices := random(seed)
		r := newRig(t, disk.New(disk.Options{Fates: disk.AnyFate}, &choices))
		r.do(founded())
		r.give(r.entries(1, "a"))
		r.Flush()
		r.disk.Fail(wal.Sync)
		r.drain()
		r.open()
		want := r.describe()
		r.drain()
		r.disk.Crash() // the power fails before anything else is written
		r.open()
		equal(t, fmt.Sprintf("seed %d", seed), r.describe(), want)
	}
}

// Whichever operation fails, the store says so, and what it had said before holds.
func TestAnyFailedOperationIsReportedAndLosesNothingDurable(t *testing.T) {
	states := prefixes(t)
	for _, p := range paces {
		for failing := 1; ; failing++ {
			r := fresh(t)
			performed := 0
			var broken wal.Operation
			fail := errors.New("it failed")
			r.onEach(p, func(o wal.Operation) error {
				performed++
				if performed == failing {
					broken = o
					return fail
				}
				return nil
			})
			if performed < failing {
				break
			}
			number, code := r.Durable()
			if code != raft.StorageFailed || !errors.Is(r.Cause(), fail) {
				t.Fatalf("%v %v failed: got %v, %v", broken.Kind, broken.File, code, r.Cause())
			}
			r.disk.Crash()
			r.open()
			if kept := r.stored().Written; kept < number || r.describe() != states[kept] {
				t.Fatalf("%v %v failed, %d durable: got\n%s\nwant\n%s", broken.Kind, broken.File, number, r.describe(), states[kept])
			}
		}
	}
}

// onEach goes through the script; before is asked whether an operation fails.
func (r *rig) onEach(p pace, before func(wal.Operation) error) {
	perform := func() {
		o := r.disk.Waiting()[0]
		if err := before(o); err != nil {
			number, _ := r.disk.Perform(o.Number)
			r.Complete(number, err)
			return
		}
		r.step()
	}
	for i, write := range r.script() {
		write()
		p.after(r, i+1, perform)
	}
}

func TestWithoutSpaceForAnotherSegmentThereIsNoRoomUntilACompactionMakesSome(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 3*64<<10 + 40<<10, Fates: disk.AnyFate}, always(0)))
	r.options.Bytes = 1 << 20
	r.reopen()
	r.do(founded())
	for range 100 {
		if r.Room().Entries == 0 {
			break
		}
		r.do(r.entries(1, strings.Repeat("x", 5000)))
	}
	equal(t, "room", r.Room(), raft.Room{})
	_, code := r.Durable()
	equal(t, "code", code, raft.OK)
	last := r.stored().Last
	r.do(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 2}})
	r.do(r.taken(last, "a small state"))
	r.do(r.compaction(last))
	r.WriteEndMarker()
	r.drain()
	if room := r.Room(); room.Entries == 0 {
		t.Fatalf("a compaction should have made room: %+v, %v", room, r.Cause())
	}
	r.do(r.entries(2, strings.Repeat("y", 5000)))
	want := r.describe()
	r.disk.Crash()
	r.open()
	equal(t, "afterwards", r.describe(), want)
}

func TestWhoAsksForSpaceIsNotPromisedAnyBeforeItIsThere(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 3*64<<10 + 40<<10}, always(0)))
	r.options.Bytes = 1 << 20
	r.reopen()
	r.do(founded())
	for r.Room().Entries != 0 {
		r.do(r.entries(1, strings.Repeat("x", 5000)))
	}
	for range 100 { // what came in meanwhile would fill the last segment, and end the store
		r.WriteEndMarker()
		equal(t, "room while it is asked for", r.Room(), raft.Room{})
		r.drain()
		equal(t, "room when there is none", r.Room(), raft.Room{})
	}
	_, code := r.Durable()
	equal(t, "code", code, raft.OK)
}

func TestWhenNothingFitsAnyMoreTheStoreFails(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 64 << 10}, always(0)))
	for range 200 {
		r.give(raft.Write{Kind: raft.WriteHardState})
		r.Flush()
		r.drain()
	}
	_, code := r.Durable()
	equal(t, "code", code, raft.StorageFailed)
	if !errors.Is(r.Cause(), wal.ErrNoSpace) {
		t.Errorf("the cause is %v", r.Cause())
	}
}

func TestASnapshotForWhichThereIsNoSpaceIsNoFailureUntilItIsNeeded(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 2*64<<10 + 40<<10}, always(0)))
	r.do(founded())
	r.do(r.entries(1, "a", "b"))
	r.taken(1, strings.Repeat("x", 50<<10))
	r.drain()
	durable, err := r.Taken()
	equal(t, "durable", durable, false)
	if !errors.Is(err, wal.ErrNoSpace) {
		t.Errorf("got %v", err)
	}
	_, code := r.Durable()
	equal(t, "code", code, raft.OK)
	r.do(r.taken(1, "a smaller one"))
	equal(t, "snapshot", string(r.Chunk(0, 100)), "a smaller one")

	r.give(r.taken(2, strings.Repeat("x", 50<<10)))
	r.Flush()
	r.drain()
	_, code = r.Durable()
	equal(t, "code once it is the store's", code, raft.StorageFailed)

	received := foreign(9, 2, strings.Repeat("x", 50<<10))
	r = newRig(t, disk.New(disk.Options{CapacityBytes: 2*64<<10 + 40<<10}, always(0)))
	r.do(r.entries(1, "a"))
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: received, Chunk: []byte(strings.Repeat("x", 50<<10))})
	equal(t, "a received one is intact", r.Intact(received), false)
}

func TestASnapshotForWhichThereIsNoSpaceTakesNone(t *testing.T) {
	r := newRig(t, disk.New(disk.Options{CapacityBytes: 3 << 20}, always(0)))
	r.drain()
	before := r.disk.Used()
	var taken raft.Snapshot
	r.BeginSnapshot(1, 4<<20)
	for rest := make([]byte, 4<<20); len(rest) > 0; r.drain() {
		rest = r.AddSnapshot(rest, &taken)
	}
	if _, err := r.Taken(); !errors.Is(err, wal.ErrNoSpace) {
		t.Errorf("got %v", err)
	}
	equal(t, "bytes used", r.disk.Used(), before)
}

// XFS takes space for a new file's inode.
func TestASnapshotWhoseFileCantBeCreatedIsNoFailure(t *testing.T) {
	r := fresh(t)
	r.do(r.entries(1, "a"))
	r.taken(1, "state")
	missing := map[wal.File]bool{}
	for len(r.disk.Waiting()) > 0 {
		o := r.disk.Waiting()[0]
		switch {
		case o.Kind == wal.Create:
			missing[o.File] = true
			r.disk.Perform(o.Number)
			r.Complete(o.Number, wal.ErrNoSpace)
		case missing[o.File]:
			r.disk.Perform(o.Number)
			r.Complete(o.Number, fs.ErrNotExist)
		default:
			r.step()
		}
	}
	equal(t, "files that could not be created", len(missing), 1)
	_, code := r.Durable()
	if code != raft.OK {
		t.Fatal(r.Cause())
	}
	if _, err := r.Taken(); !errors.Is(err, wal.ErrNoSpace) {
		t.Errorf("got %v", err)
	}
}

func TestATakenSnapshotIsDurableWithoutAnyWrite(t *testing.T) {
	r := fresh(t)
	r.do(r.entries(1, "a"))
	durable, _ := r.Taken()
	equal(t, "none taken", durable, false)
	write := r.taken(1, "state")
	durable, _ = r.Taken()
	equal(t, "at first", durable, false)
	r.drain()
	durable, err := r.Taken()
	equal(t, "when all is carried out", durable, true)
	equal(t, "error", err, nil)
	r.give(write)
	r.Flush()
	equal(t, "operations for the write that makes it the store's", len(r.disk.Waiting()), 2)
}

// A log that is lost must not look like a store that never had one: an empty store
// may be given a new life, and with it a second vote in a term.
func TestASnapshotThatComesInPiecesIsTheSameAndTakesNoMoreThanTheDiskCarriesOut(t *testing.T) {
	whole, pieces := fresh(t), fresh(t)
	state := make([]byte, 20<<20+5)
	for i := range state {
		state[i] = byte(i * i >> 7)
	}
	var want, got raft.Snapshot
	whole.TakeSnapshot(1, state, &want)
	pieces.BeginSnapshot(1, uint64(len(state)))
	most := 0
	for rest := state; len(rest) > 0; {
		before := len(rest)
		if rest = pieces.AddSnapshot(rest, &got); len(rest) == before {
			pieces.step()
		}
		most = max(most, len(pieces.disk.Waiting()))
	}
	if got != want || most > 20 {
		t.Errorf("%+v was described, with up to %d operations under way, want %+v", got, most, want)
	}
	pieces.drain()
	if durable, err := pieces.Taken(); !durable || err != nil {
		t.Errorf("the snapshot is durable: %v, %v", durable, err)
	}
}

func TestAStoreThatLostItsLogIsRefused(t *testing.T) {
	r := written(t, true)
	files, _ := r.disk.List()
	for _, file := range files {
		if file.Kind == wal.SegmentFile {
			r.removeFile(file)
		}
	}
	if d := damage(t, r.tryOpen()); !strings.Contains(d.Error(), "re-admit") {
		t.Errorf("got %v", d)
	}
}

// removeFile removes a file behind the log's back.
func (r *rig) removeFile(file wal.File) {
	r.disk.Submit(wal.Operation{Number: 1 << 60, Kind: wal.Remove, File: file})
	r.disk.Perform(1 << 60)
}

func TestAMissingFileIsRefused(t *testing.T) {
	long := func() *rig {
		r := fresh(t)
		r.do(founded())
		for range 12 {
			r.do(r.entries(1, strings.Repeat("x", 1000)))
		}
		r.options.Bytes = 1 << 20
		r.reopen()
		for range 10 {
			r.do(r.entries(1, strings.Repeat("x", 12_000)))
		}
		r.do(r.taken(1, "state"))
		return r
	}
	r := long()
	files, _ := r.disk.List()
	segments := 0
	for _, file := range files {
		switch file.Kind {
		case wal.SegmentFile:
			segments++
		case wal.SnapshotFile:
			r := long()
			r.removeFile(file)
			equal(t, "a snapshot", damage(t, r.tryOpen()).File, file)
		}
	}
	if segments < 4 {
		t.Fatalf("there are %d segments", segments)
	}
	for number := uint64(1); number < uint64(segments-1); number++ { // the last one is only reserved
		r := long()
		r.removeFile(wal.File{Kind: wal.SegmentFile, Number: number})
		equal(t, "a segment", damage(t, r.tryOpen()).File, wal.File{Kind: wal.SegmentFile, Number: number})
	}
}

func TestFilesOfTwoStoresAreRefused(t *testing.T) {
	other := fresh(t)
	w := founded()
	w.Identity.Self.Incarnation++
	other.do(w)
	content := make([]byte, 10_000)
	n, _ := other.disk.ReadAt(markerFile, content, 0)
	r := written(t, true)
	r.disk.Submit(wal.Operation{Number: 1 << 60, Kind: wal.Write, File: markerFile, Bytes: content[:n]})
	r.disk.Perform(1 << 60)
	if d := damage(t, r.tryOpen()); d.File != markerFile || !strings.Contains(d.Error(), "two stores") {
		t.Errorf("got %v", d)
	}
}

// Salt: a batch of another store at the very place where the next one is due.
func TestABatchOfAnotherStoreIsNotTakenForTheNext(t *testing.T) {
	longer, shorter := fresh(t), fresh(t)
	shorter.options.Salt++
	shorter.disk = disk.New(disk.Options{}, always(0))
	shorter.open()
	for _, r := range []*rig{longer, shorter} {
		r.do(founded())
		r.do(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 1}})
	}
	begin, end := longer.lastBatch()
	want := shorter.describe()
	_, afterwards := longer.lastBatch()
	longer.do(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 2}})
	equal(t, "the same layout", afterwards, end)
	stray := make([]byte, end-begin)
	longer.disk.ReadAt(firstSegment, stray, end)
	shorter.disk.Submit(wal.Operation{Number: 1 << 60, Kind: wal.Write, File: firstSegment, Offset: end, Bytes: stray})
	shorter.disk.Perform(1 << 60)
	shorter.open()
	equal(t, "what is stored", shorter.describe(), want)
	equal(t, "torn", shorter.report.TornOffset, end)
}

// The first batch of a segment tells where the one before ends.
func TestASegmentOfAnotherStoreDoesNotTellWhereTheLogEnds(t *testing.T) {
	other := fresh(t)
	other.options.Salt++
	other.options.Bytes = 1 << 20
	other.disk = disk.New(disk.Options{}, always(0))
	other.open()
	for range 2 { // each in a segment of its own
		other.do(other.entries(1, strings.Repeat("x", 33_000)))
	}
	second := wal.File{Kind: wal.SegmentFile, Number: 2}
	stray := make([]byte, 512)
	other.disk.ReadAt(second, stray, 0)
	r := fresh(t)
	for range 30 { // further than the other one's first segment
		r.do(r.entries(1, strings.Repeat("y", 500)))
	}
	want := r.describe()
	r.disk.Submit(wal.Operation{Number: 1 << 60, Kind: wal.Write, File: second, Bytes: stray})
	r.disk.Perform(1 << 60)
	r.open()
	equal(t, "what is stored", r.describe(), want)
}

func TestANewerVersionOfTheFormatIsRefusedByName(t *testing.T) {
	for _, c := range []struct {
		file wal.File
		seal func([]byte)
	}{
		{firstSegment, seal},
		{wal.File{Kind: wal.IdentityFile}, func(marker []byte) {
			binary.LittleEndian.PutUint32(marker[4:], crc32.Checksum(marker[8:32], crc32.MakeTable(crc32.Castagnoli)))
		}},
	} {
		r := written(t, true)
		bytes := make([]byte, 512)
		r.disk.ReadAt(c.file, bytes, 0)
		bytes[8] = 9 // the version's place in both
		c.seal(bytes)
		r.disk.Submit(wal.Operation{Number: 1 << 60, Kind: wal.Write, File: c.file, Bytes: bytes})
		r.disk.Perform(1 << 60)
		var refused *wal.VersionError
		if err := r.tryOpen(); !errors.As(err, &refused) || refused.File != c.file || refused.Version != 9 || !strings.Contains(err.Error(), "version 9") {
			t.Errorf("%v: got %v", c.file, err)
		}
	}
}

func TestOptionsOutOfRangeAreRefusedByName(t *testing.T) {
	for _, c := range []struct {
		name    string
		options wal.Options
	}{
		{"SegmentBytes", wal.Options{SegmentBytes: 1000}},
		{"SegmentBytes", wal.Options{SegmentBytes: 2 << 30}},
		{"BlockBytes", wal.Options{BlockBytes: 1000}},
		{"BlockBytes", wal.Options{BlockBytes: 256}},
		{"BlockBytes", wal.Options{BlockBytes: 1 << 14}},
	} {
		d := disk.New(disk.Options{}, always(0))
		_, _, err := wal.Open(c.options, d, d)
		var refused *wal.OptionsError
		if !errors.As(err, &refused) || refused.Option != c.name || !strings.Contains(err.Error(), c.name) {
			t.Errorf("%+v: got %v", c.options, err)
		}
	}
}

func TestOperationsHaveWords(t *testing.T) {
	var words []string
	for kind := wal.Create; kind <= wal.SyncDirectory; kind++ {
		words = append(words, kind.String())
	}
	slices.Sort(words)
	equal(t, "different ones", len(slices.Compact(words)), int(wal.SyncDirectory))
	equal(t, "of none", wal.OperationKind(99).String(), "unknown operation")
}

// What it was to make durable may be the name of another file, and the next sync of a directory
// that takes itself for clean does nothing.
func TestADirectoryThatCannotBeSyncedIsAFailureThoughTheCauseIsWantOfSpace(t *testing.T) {
	for name, begin := range map[string]func(*rig){
		"for a segment":  func(*rig) {},
		"for a snapshot": func(r *rig) { r.do(r.entries(1, "a")); r.taken(1, "state") },
	} {
		r := fresh(t)
		begin(r)
		for _, code := r.Durable(); code == raft.OK && len(r.disk.Waiting()) > 0; _, code = r.Durable() {
			if o := r.disk.Waiting()[0]; o.Kind == wal.SyncDirectory {
				r.disk.Perform(o.Number)
				r.Complete(o.Number, wal.ErrNoSpace)
				continue
			}
			r.step()
		}
		_, code := r.Durable()
		equal(t, name, code, raft.StorageFailed)
	}
}
