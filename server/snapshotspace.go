package server

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/server/internal/compaction"
)

// A snapshotBudget keeps a snapshot of unknown size from filling the disk.
//
// A streaming state machine does not say in advance how large its snapshot is. If the snapshot used up the disk, a
// database on the same disk could not commit, and the server would stop. So a snapshot's bytes reach the disk only
// while a margin stays free. The margin depends on whether there is a database, and is checked at each write. If the
// free space is unknown, nothing is limited. Once a write would cut into the margin, the budget is spent:
//
//	bytes are written -- the margin is reached --> bytes are only counted -- the state ends --> the size is known
//
// The state machine notices nothing, and the loop removes the unfinished file at once, while the counting goes on.
// Thanks to the count, the next attempt can wait until the whole snapshot fits. Now and then an earlier attempt only
// counts, because the state may have shrunk.
//
// While the snapshot is being written, only its goroutine uses the budget, apart from isSpent.
type snapshotBudget struct {
	compaction.Budget

	context context.Context // The context ends with the snapshot.
	disk    disk
	events  *eventQueue
	isSpent atomic.Bool
}

// newBudget returns the budget for a snapshot that begins now. If the snapshot is not expected to fit, the budget is
// spent from the start, so that the snapshot is only measured.
func (s *snapshotTask) newBudget() *snapshotBudget {
	b := &snapshotBudget{disk: s.disk, events: s.background.events}
	b.OfDatabase = s.applier.HasDatabase()
	b.FreeAtStart, _ = s.disk.Free()
	b.isSpent.Store(!s.expectsToFit())
	return b
}

// limit returns a writer that counts all bytes, and passes them on until the budget is spent.
func (b *snapshotBudget) limit(to io.Writer) io.Writer { return budgetWriter{b, to} }

type budgetWriter struct {
	*snapshotBudget

	to io.Writer
}

// Write implements [io.Writer].
func (w budgetWriter) Write(data []byte) (int, error) {
	w.Bytes += uint64(len(data))
	if !w.isSpent.Load() {
		if free, known := w.disk.Free(); !known || w.Allows(uint64(len(data)), free) {
			return w.to.Write(data)
		}
		w.isSpent.Store(true)
		w.events.signal()
	}
	return len(data), w.context.Err()
}

// expectsToFit reports whether the next snapshot is likely to fit. After a snapshot that did not fit, the disk must
// have as much free space as that snapshot needed.
func (s *snapshotTask) expectsToFit() bool {
	if s.noSpace == nil {
		return true
	}
	free, known := s.disk.Free()
	return !known || free >= s.neededBytes
}

// mayTry reports whether an automatic snapshot may begin now. After a snapshot that did not fit, the next attempt waits
// for space. Now and then it is allowed all the same, to measure the state again, because the state may have shrunk.
func (s *snapshotTask) mayTry() bool {
	now := time.Now()
	switch {
	case now.Before(s.retryAt):
		return false
	case !now.Before(s.measureAt) || s.expectsToFit():
		return true
	}
	s.retryAt = now.Add(s.config.ElectionTimeout)
	return false
}

// postponeForSpace gives up a snapshot that needs more space than the disk has. It remembers how much space b says is
// needed, and reports the problem.
func (s *snapshotTask) postponeForSpace(b compaction.Budget) {
	s.neededBytes = b.NeededBytes()
	s.retryAt = time.Now().Add(s.config.ElectionTimeout)
	free := b.FreeAtStart
	if free >= s.neededBytes { // Something else has used the space meanwhile.
		free, _ = s.disk.Free()
	}
	s.setNoSpace(fmt.Errorf("%d bytes are free, and it needs %d", free, s.neededBytes))
}
