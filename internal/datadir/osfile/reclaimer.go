package osfile

import (
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// A reclaimer frees the space of removed files in small steps. A snapshot makes gigabytes obsolete at once, on all
// servers, and a disk that discards so many blocks can hold up syncs for longer than an election timeout.
type reclaimer struct {
	free     func() (bytes uint64, known bool) // returns the disk's free space
	files    chan environment.File
	stopping chan struct{}
	stopped  chan struct{}
}

const (
	reclaimBytes = 1 << 20 // the space that one step frees
	reclaimPause = 10 * time.Millisecond
	// reclaimFilesMax is how many files may wait, each with a descriptor. Further ones are freed at once.
	reclaimFilesMax = 32
)

func startReclaimer(free func() (uint64, bool)) *reclaimer {
	r := &reclaimer{free, make(chan environment.File, reclaimFilesMax), make(chan struct{}), make(chan struct{})}
	go func() {
		defer close(r.stopped)
		for file := range r.files {
			r.shrink(file)
			_ = file.Close() // its contents are obsolete
		}
	}()
	return r
}

// accepts reports whether a removed file is to be freed in steps. One that has a hard link, or that another
// program is copying, must keep its contents.
func (r *reclaimer) accepts(file environment.File) bool {
	info, err := file.Stat()
	return err == nil && len(r.files) < reclaimFilesMax && r.canWait(info.Size()) && file.IsLastReference()
}

// canWait reports whether a file of the given size takes more than one step to free, and the disk has plenty of space
// without it.
func (r *reclaimer) canWait(size int64) bool {
	free, known := r.free()
	return size > reclaimBytes && known && free > 1<<30+4*uint64(size)
}

func (r *reclaimer) shrink(file environment.File) {
	info, err := file.Stat()
	if err != nil {
		return
	}
	for size := info.Size(); r.canWait(size) && file.Truncate(size-reclaimBytes) == nil; size -= reclaimBytes {
		select {
		case <-time.After(reclaimPause):
		case <-r.stopping:
			return
		}
	}
}

// stop frees the remaining files at once.
func (r *reclaimer) stop() {
	close(r.stopping)
	close(r.files)
	<-r.stopped
}
