package server

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/hosting"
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

// limit returns a writer that counts all bytes, and passes them on until the budget is spent. Only one goroutine may
// use the writers of a budget.
func (b *snapshotBudget) limit(to io.Writer) io.Writer {
	return writerFunc(func(data []byte) (int, error) {
		b.Bytes += uint64(len(data))
		if !b.isSpent.Load() {
			if free, known := b.disk.Free(); !known || b.Allows(uint64(len(data)), free) {
				return to.Write(data)
			}
			b.isSpent.Store(true)
			b.events.signal()
		}
		return len(data), b.context.Err()
	})
}

// spoolInMemoryBytesMax is the size of the largest spool that is moved into memory, because running out of memory is
// worse than waiting for disk space.
const spoolInMemoryBytesMax = 256 << 20

// spool returns a spool, which is a temporary file in the data directory. A streamed state passes through the spool if
// the feature level needs a snapshot's length before its contents. If the disk can't hold both the spool and the snapshot,
// a small spool is moved into memory.
func (b *snapshotBudget) spool(directory *datadir.Directory) hosting.Spool {
	return func(write func(io.Writer) error, read func(io.Reader, uint64) error) (err error) {
		file, err := directory.Create(datadir.Spool)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, directory.Remove(datadir.Spool)) }()
		out := bufio.NewWriterSize(b.limit(file), streamChunkBytes)
		if err := errors.Join(write(out), out.Flush(), file.Close()); err != nil {
			return err
		}
		fitsInMemory := b.Bytes <= spoolInMemoryBytesMax
		if b.isSpent.Load() {
			if !fitsInMemory {
				b.Bytes *= 2 // The snapshot would have needed as much space again as the spool.
			}
			return nil
		}
		// The snapshot is longer than the spool, because it also holds the sessions. So a close fit counts as no fit.
		if free, known := b.disk.Free(); fitsInMemory && known && free < b.NeededBytes()+b.Bytes {
			return b.readFromMemory(directory, read)
		}
		spooled, err := directory.Reader(datadir.Spool)
		if err != nil {
			return err
		}
		return errors.Join(read(spooled, b.Bytes), spooled.Close())
	}
}

// readFromMemory loads the spool into memory and removes its file, which returns the file's space to the budget. Then
// it passes the contents to read.
func (b *snapshotBudget) readFromMemory(directory *datadir.Directory, read func(io.Reader, uint64) error) error {
	spooled, err := directory.Read(datadir.Spool)
	if err := errors.Join(err, directory.Remove(datadir.Spool)); err != nil {
		return err
	}
	length := b.Bytes
	b.Bytes = 0
	return read(bytes.NewReader(spooled), length)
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

// A writerFunc is a function that serves as an [io.Writer].
type writerFunc func([]byte) (int, error)

// Write implements [io.Writer].
func (w writerFunc) Write(b []byte) (int, error) { return w(b) }
