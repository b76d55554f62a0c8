package osfile

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/storage/wal"
)

// A Worker is a [wal.Executor] that performs operations one at a time in its own goroutine, so that the goroutine that
// uses the log does not wait for writes and syncs. That goroutine must receive the results from [Worker.Done] and pass
// them to [wal.Log.Complete].
//
// The methods of a Worker are safe for concurrent use, except that Submit must not be called during or after Stop.
type Worker struct {
	directory *Directory
	waiting   chan wal.Operation
	done      chan Completion
	stop      sync.Once
	ended     atomic.Bool
}

// A Completion is the result of an operation that a [Worker] has performed. Pass its Number and Err to
// [wal.Log.Complete]. The other fields are for monitoring.
type Completion struct {
	// Number is the number of the [wal.Operation].
	Number uint64
	// Err is the operation's error, or nil if it succeeded.
	Err error
	// Synced is how long a [wal.Sync] operation took. It is zero for other operations.
	Synced time.Duration
	// Free is the free disk space in bytes after a [wal.Allocate] operation, even one that failed.
	Free uint64
	// Measured reports whether Free is valid.
	Measured bool
}

// underWayMax is how many operations may wait for the worker. A log normally has only a few operations in progress. If
// the queue is full, Submit blocks until the disk has caught up.
const underWayMax = 1024

// NewWorker starts a worker that performs operations on d. Call [Worker.Stop] to end its goroutine. Give each log its
// own directory and worker: if two workers use one directory, the operations of one worker fail.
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
			continue // The result is reported with the following sync, so that the log's goroutine wakes up only once.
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

// Submit implements [wal.Executor]. It queues the operation, and blocks only if the worker's queue is full.
func (w *Worker) Submit(o wal.Operation) { w.waiting <- o }

// Free returns the free space in bytes on the directory's disk. It returns false if the free space is not known.
func (w *Worker) Free() (uint64, bool) { return w.directory.files.FreeBytes(w.directory.path) }

// Done returns the channel on which the worker delivers the results of operations, in the order of their numbers. Keep
// receiving from the channel, or the worker eventually blocks. The channel is closed when the worker has stopped.
func (w *Worker) Done() <-chan Completion { return w.done }

// Stop tells the worker to end once it has performed the operations that are already submitted. Stop does not wait for
// that: receive from [Worker.Done] until the channel is closed. Submit panics after Stop. Further calls of Stop do
// nothing.
func (w *Worker) Stop() { w.stop.Do(func() { close(w.waiting) }) }
