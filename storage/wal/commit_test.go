package wal_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// syncs counts the syncs of a log's segments.
type syncs struct {
	*disk.Disk
	count int
}

func (s *syncs) Submit(o wal.Operation) {
	if o.Kind == wal.Sync && o.File.Kind == wal.SegmentFile {
		s.count++
	}
	s.Disk.Submit(o)
}

func TestWritesGivenWhileASyncIsUnderWayShareTheNextOne(t *testing.T) {
	d := &syncs{Disk: disk.New(disk.Options{}, always(0))}
	r := &rig{tb: t, disk: d.Disk, options: small()}
	var err error
	if r.Log, _, err = wal.Open(r.options, d, d); err != nil {
		t.Fatal(err)
	}
	r.do(r.entries(1, "a"))
	d.count = 0
	r.give(r.entries(1, "b"))
	r.Flush()
	for range 20 {
		r.give(r.entries(1, "c"))
		r.Flush()
	}
	r.drain()
	number, _ := r.Durable()
	equal(t, "durable", number, 22)
	equal(t, "syncs of 21 writes", d.count, 2)
}

func TestNothingIsWrittenBeforeFlush(t *testing.T) {
	r := fresh(t)
	r.drain()
	r.give(r.entries(1, "a"))
	equal(t, "operations", len(r.disk.Waiting()), 0)
	r.Flush()
	equal(t, "operations once flushed", len(r.disk.Waiting()), 2)
}

func TestALogIsSealedOnceAndOnlyWhenNothingIsUnderWay(t *testing.T) {
	r := fresh(t)
	r.drain()
	equal(t, "an empty log", r.NeedsEndMarker(), false)
	r.give(r.entries(1, "a"))
	r.Flush()
	equal(t, "with a write under way", r.NeedsEndMarker(), false)
	r.drain()
	equal(t, "with the write durable", r.NeedsEndMarker(), true)
	r.WriteEndMarker()
	equal(t, "operations of a seal", len(r.disk.Waiting()), 2)
	r.drain()
	equal(t, "sealed", r.NeedsEndMarker(), false)
	r.WriteEndMarker()
	equal(t, "operations of a second seal", len(r.disk.Waiting()), 0)
	r.open()
	equal(t, "sealed, after a restart", r.NeedsEndMarker(), false)
	r.drain()
	r.do(r.entries(1, "b"))
	r.open()
	equal(t, "needs an end marker after a restart", r.NeedsEndMarker(), true)
}

// The file system has to note the first write to each block, and a sync waits for that.
func TestOfManySmallBatchesFewGoWhereNothingWasWrittenBefore(t *testing.T) {
	r := fresh(t)
	const batches = 40
	reached, further := 0, 0
	for range batches {
		r.give(r.entries(1, "a"))
		r.Flush()
		if end := r.written(); end > reached {
			reached = end
			further++
		}
		r.drain()
	}
	if further > batches/2 {
		t.Errorf("%d of %d batches went where nothing was written before", further, batches)
	}
}

func TestLargeBatchesAreNotWrittenTwice(t *testing.T) {
	r := fresh(t)
	r.drain()
	r.give(r.entries(1, strings.Repeat("a", 3000)))
	r.Flush()
	equal(t, "bytes written", r.written(), 6*512+2*512) // the bodies, between two copies of the header
}

// written is where the batch that is being written ends in its segment.
func (r *rig) written() int {
	for _, o := range r.disk.Waiting() {
		if o.Kind == wal.Write {
			return int(o.Offset) + len(o.Bytes)
		}
	}
	return 0
}

// What is pending is read from memory, whatever the cache's size.
func TestWhatIsNotYetOnDiskIsReadFromMemory(t *testing.T) {
	r := fresh(t)
	for range 3 {
		r.give(r.entries(1, "abc", "de"))
		r.Flush()
		r.step()
	}
	into := make([]raft.Entry, 10)
	equal(t, "entries", r.Entries(1, 6, 1<<20, into), 6)
	equal(t, "the last", string(into[5].Data), "de")
	r.give(r.taken(2, "state"))
	equal(t, "snapshot", string(r.Chunk(1, 3)), "tat")
	r.step()
	equal(t, "snapshot with its file created", string(r.Chunk(1, 3)), "tat")
	r.drain()
	equal(t, "snapshot on disk", string(r.Chunk(1, 3)), "tat")
}

// endless is an executor and files for measuring: nothing but the engine costs
// anything.
type endless struct{ last uint64 }

func (e *endless) Submit(o wal.Operation)                     { e.last = o.Number }
func (*endless) Settle() error                                { return nil }
func (*endless) List() ([]wal.File, error)                    { return nil, nil }
func (*endless) Size(wal.File) (uint64, error)                { return 0, nil }
func (*endless) ReadAt(wal.File, []byte, uint64) (int, error) { return 0, nil }
func (e *endless) drain(l *wal.Log, done uint64) (completed uint64) {
	for done < e.last {
		done++
		l.Complete(done, nil)
	}
	return done
}

// appending is a log on which each call appends a batch of entries, has it durable
// and reads it back, and truncates what it can so that the log stays short.
func appending(tb testing.TB, count, size int) func() {
	tb.Helper()
	e := &endless{}
	l, _, err := wal.Open(wal.Options{Entries: 1024, SegmentBytes: 1 << 30, CacheBytes: 64 << 10}, e, e)
	if err != nil {
		tb.Fatal(err)
	}
	done := e.drain(l, 0)
	entries := make([]raft.Entry, count)
	for i := range entries {
		entries[i] = raft.Entry{Index: raft.Index(i + 1), Term: 1, Data: make([]byte, size)}
	}
	into := make([]raft.Entry, count)
	var w raft.Write
	return func() {
		w = raft.Write{Number: w.Number + 1, Kind: raft.WriteEntries, Entries: entries}
		l.Write(&w)
		l.Flush()
		if l.Entries(1, raft.Index(count), 1<<30, into) != count {
			tb.Fatal("the entries are not there")
		}
		w = raft.Write{Number: w.Number + 1, Kind: raft.WriteTruncate, Index: 1}
		l.Write(&w)
		l.Flush()
		done = e.drain(l, done)
		if number, code := l.Durable(); number != w.Number || code != raft.OK {
			tb.Fatalf("durable: %d of %d, %v", number, w.Number, l.Cause())
		}
	}
}

func TestAppendingAllocatesNothing(t *testing.T) {
	round := appending(t, 8, 100)
	for range 1000 {
		round()
	}
	if allocations := testing.AllocsPerRun(2000, round); allocations != 0 {
		t.Errorf("a round made %v allocations, want none", allocations)
	}
}

func BenchmarkAppend(b *testing.B) {
	for _, c := range []struct {
		name        string
		count, size int
	}{{"1x100", 1, 100}, {"64x100", 64, 100}, {"1x64KiB", 1, 64 << 10}} {
		b.Run(c.name, func(b *testing.B) {
			round := appending(b, c.count, c.size)
			b.ReportAllocs()
			b.SetBytes(int64(c.count * c.size))
			for b.Loop() {
				round()
			}
		})
	}
}

func TestRareLargeEntriesDoNotMakeTheCacheExceedItsSize(t *testing.T) {
	const cacheBytes = 1 << 20
	e := &endless{}
	l, _, err := wal.Open(wal.Options{Entries: 1024, SegmentBytes: 1 << 30, CacheBytes: cacheBytes}, e, e)
	if err != nil {
		t.Fatal(err)
	}
	done, data, choices := e.drain(l, 0), make([]byte, 256<<10), random(1)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for i := range uint64(200_000) {
		size := 10
		if choices.Draw(1000) == 0 {
			size = len(data)
		}
		l.Write(&raft.Write{Number: 2*i + 1, Kind: raft.WriteEntries, Entries: []raft.Entry{{Index: 1, Term: 1, Data: data[:size]}}})
		l.Write(&raft.Write{Number: 2*i + 2, Kind: raft.WriteTruncate, Index: 1})
		l.Flush()
		done = e.drain(l, done)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if _, code := l.Durable(); code != raft.OK || after.HeapAlloc > before.HeapAlloc+8*cacheBytes {
		t.Errorf("the heap has grown from %d to %d bytes: %v", before.HeapAlloc, after.HeapAlloc, code)
	}
}
