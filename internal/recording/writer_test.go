package recording

import (
	"math"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
)

func newDirectory(t *testing.T) (*datadir.Directory, *memfs.Disk) {
	disk := memfs.New(1)
	d, err := datadir.Open(environment.Environment{FileSystem: disk.Mount()}, "/data")
	if err != nil {
		t.Fatal(err)
	}
	return d, disk
}

func endsIn(files []File) (ends []int64) {
	for _, file := range files {
		for s := range Decode(file.Content) {
			ends = append(ends, s.To)
		}
	}
	return ends
}

func TestThePresentPeriodIsInTheFileOnce(t *testing.T) {
	d, _ := newDirectory(t)
	w := NewWriter(d, 1<<20)
	for to := range int64(5) {
		w.Put(&Summary{Server: 1, To: to, Voters: make([]uint32, 5-to)}, to == 2)
		w.write()
	}
	if got, want := endsIn(Summaries(d, time.Time{})), []int64{2, 4}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSummariesOutlastADiskThatTakesNone(t *testing.T) {
	d, disk := newDirectory(t)
	w, want := NewWriter(d, 1<<20), []int64{1, 2}
	disk.SetFailure(func(memfs.Operation) error { return syscall.ENOSPC })
	for _, to := range want {
		w.Put(&Summary{Server: 1, To: to}, true)
		w.write()
	}
	during := endsIn(w.Summaries(time.Time{}))
	disk.SetFailure(nil)
	w.write()
	if after := endsIn(Summaries(d, time.Time{})); !slices.Equal(during, want) || !slices.Equal(after, want) {
		t.Errorf("got %v from memory and then %v from the disk, want %v", during, after, want)
	}
}

func TestABusyDayFitsASeventhOfTheDefaultRoom(t *testing.T) {
	const room, day = 4 << 20 / 7, 8640
	d, _ := newDirectory(t)
	w, random, s := NewWriter(d, room), rand.New(rand.NewPCG(1, 1)), Summary{Cluster: 1 << 60, Server: 1, Run: 1 << 30}
	for s.Number = range 3 * day {
		s.From, s.To, s.Writes, s.Slowest = s.To, s.To+10_000+random.Int64N(20), random.Uint64N(1e5), random.Int64N(300)
		s.Signs = []Sign{{Kind: SlowDisk, From: s.From + random.Int64N(9000), To: s.To, Worst: random.Int64N(300)}}
		s.Journals = [2]uint64{s.Journals[1], s.Journals[1] + 2}
		if w.Put(&s, true); s.Number%20 == 0 {
			w.write()
		}
	}
	_, used := w.files.Fit(math.MaxUint64, math.MaxInt64)
	if kept := len(endsIn(Summaries(d, time.Time{}))); kept < day || used > room {
		t.Errorf("got %d periods in %d bytes, want at least %d in at most %d", kept, used, day, room)
	}
}
