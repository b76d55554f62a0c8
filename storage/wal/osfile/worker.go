package osfile

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/storage/wal"
)

// A Worker carries out operations in a goroutine of its own, one after the other, so
// that the log's owner never waits for the disk.
type Worker struct {
	directory *Directory
	waiting   chan wal.Operation
	done      chan Completion
	stop      sync.Once
	ended     atomic.Bool
}

// A Completion is for [wal.Log.Complete].
type Completion struct {
	Number uint64
	Err    error
	// Synced is how long the disk took to make a file's data durable, if that was asked for.
	Synced time.Duration
	// Free is how many bytes of the disk were free after space was reserved, or could not be,
	// and Measured whether that is known.
	Free     uint64
	Measured bool
}

// Operations that may wait on the way to the worker, and completions on the way back.
// A log has few under way; beyond that Submit waits for the disk.
const underWayMax = 1024

// NewWorker starts a worker on a directory. Give each log its own. If two workers use one directory, the operations
// of one fail.
func NewWorker(d *Directory) *Worker {
	w := &Worker{directory: d, waiting: make(chan wal.Operation, underWayMax), done: make(chan Completion, 2*underWayMax)}
	d.succeedEndedWorker(w)
	go w.work()
	return w
}

func (w *Worker) work() {
	defer close(w.done)
	defer w.ended.Store(true)
	reclaimer := startReclaimer(w.Free)
	defer reclaimer.stop()
	var completed []Completion
	for o := range w.waiting {
		completed = append(completed, w.execute(reclaimer, &o))
		if o.Kind == wal.Write && completed[len(completed)-1].Err == nil && len(w.waiting) > 0 {
			continue // reported with the sync that follows: the owner wakes up once
		}
		for _, done := range completed {
			w.done <- done
		}
		completed = completed[:0]
	}
}

func (w *Worker) execute(r *reclaimer, o *wal.Operation) Completion {
	begun := time.Now()
	done := Completion{Number: o.Number, Err: w.directory.executeFor(w, r, o)}
	switch o.Kind {
	case wal.Sync:
		done.Synced = time.Since(begun)
	case wal.Allocate:
		done.Free, done.Measured = w.Free()
	}
	return done
}

// Submit takes an operation.
func (w *Worker) Submit(o wal.Operation) { w.waiting <- o }

// Free is how many bytes of the disk are free, and whether that is known.
func (w *Worker) Free() (uint64, bool) { return w.directory.files.FreeBytes(w.directory.path) }

// Done receives completed operations, in the order of their numbers. It is closed
// when the worker has stopped.
func (w *Worker) Done() <-chan Completion { return w.done }

// Stop ends the worker once it has carried out the submitted operations. Nothing may be
// submitted afterwards. Further calls do nothing.
func (w *Worker) Stop() { w.stop.Do(func() { close(w.waiting) }) }
