package wal

import (
	"errors"

	"github.com/driftless-raft/driftless/raft"
)

// An operationSequence holds operations that depend on each other: each is submitted when the
// one before is complete.
type operationSequence struct {
	steps   []Operation
	next    int
	waiting uint64 // the number of the operation under way, 0 if none is
}

// begin starts a sequence.
func (l *Log) begin(c *operationSequence, steps ...Operation) {
	*c = operationSequence{steps: steps}
	l.submitNext(c)
}

// submitNext submits the next operation of a sequence, if there is one.
func (l *Log) submitNext(c *operationSequence) {
	c.waiting = 0
	if c.next < len(c.steps) {
		c.waiting = l.submit(c.steps[c.next])
		c.next++
	}
}

// stop cancels the operations that have not been submitted yet.
func (c *operationSequence) stop() { c.steps = c.steps[:c.next] }

// last returns the operation that was submitted last, which may still be in progress.
func (c *operationSequence) last() *Operation { return &c.steps[max(c.next, 1)-1] }

func (c *operationSequence) idle() bool     { return c.waiting == 0 }
func (c *operationSequence) begun() bool    { return len(c.steps) > 0 }
func (c *operationSequence) finished() bool { return c.begun() && c.next == len(c.steps) && c.idle() }

// submit numbers an operation and passes it to the executor. Once the log has failed, it only returns a number.
func (l *Log) submit(o Operation) uint64 {
	l.submitted++
	o.Number = l.submitted
	if l.failure == raft.OK {
		l.executor.Submit(o)
	}
	return o.Number
}

// Complete tells the log the result of the [Operation] with the given number, where a nil error means success. The log
// may submit further operations in response. Call [raft.Driver.Wake] afterwards, because [Log.Durable] may have
// changed.
//
// An error normally makes the log fail, after which Complete ignores all results. The main exception is [ErrNoSpace]
// for a new segment or a snapshot. Report each operation exactly once, because Complete may panic on the number of an
// operation that is not in progress.
func (l *Log) Complete(number uint64, err error) {
	switch {
	case l.failure != raft.OK:
		return
	case number == l.writing || number == l.syncing:
		if err != nil {
			l.fail(&OperationError{Write, File{SegmentFile, uint64(l.segment)}, err})
			return
		}
		if number == l.syncing {
			l.batchDurable()
		}
	case number == l.next.waiting:
		l.handleReserved(err)
	case number == l.identitySteps.waiting:
		l.proceed(&l.identitySteps, err)
	case number == l.repairSteps.waiting:
		l.proceed(&l.repairSteps, err)
	case number == l.removing:
		l.handleRemoved(err)
	default:
		l.handleSnapshotOperation(number, err)
	}
	l.advance()
}

// proceed continues a sequence after an operation has completed. If the operation has failed, the log fails.
func (l *Log) proceed(c *operationSequence, err error) {
	if err != nil {
		l.fail(&OperationError{c.last().Kind, c.last().File, err})
		return
	}
	l.submitNext(c)
}

// fail stops the log permanently, because the kernel may have discarded unsynced data after an I/O error.
func (l *Log) fail(cause error) {
	if l.failure == raft.OK {
		l.failure, l.cause = raft.StorageFailed, cause
	}
}

// advance starts all operations that can be started.
func (l *Log) advance() {
	if l.failure != raft.OK {
		return
	}
	l.reserve()
	l.ensureIdentityFile()
	l.storeSnapshots()
	l.startBatch()
	l.remove()
}

// outOfSpace reports whether an operation has failed only for lack of space, which the log can survive. A failed sync
// of the directory never counts: it concerns the names of all files, and a later sync may not make them durable.
func outOfSpace(kind OperationKind, err error) bool {
	return errors.Is(err, ErrNoSpace) && kind != SyncDirectory
}
