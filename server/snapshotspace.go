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

// A snapshotBudget lets a snapshot of unknown size reach the disk only while a margin stays free, because a database on
// the same disk could not commit otherwise. Once the budget is spent it only counts the bytes, so that the next try can
// wait until the whole snapshot fits.
type snapshotBudget struct {
	compaction.Budget

	context context.Context // ends with the snapshot
	disk    disk
	events  *eventQueue
	isSpent atomic.Bool
}

// newBudget returns the budget for a snapshot that begins now. A snapshot that is not expected to fit is only counted.
func (s *snapshotTask) newBudget() *snapshotBudget {
	b := &snapshotBudget{disk: s.disk, events: s.background.events}
	b.OfDatabase = s.applier.HasDatabase()
	b.FreeAtStart, _ = s.disk.Free()
	b.isSpent.Store(!s.expectsToFit())
	return b
}

// limit returns a writer that spends the budget. Only one goroutine may use such writers.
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

// spoolInMemoryBytesMax limits a spool that moves into memory, since to run out of memory is worse than to wait for space.
const spoolInMemoryBytesMax = 256 << 20

// spool returns a spool that uses a file in the data directory. If space is short, the file makes way for the snapshot.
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
				b.Bytes *= 2 // The snapshot itself would have followed.
			}
			return nil
		}
		// The snapshot is longer than the spool by its sessions, so a close fit counts as none.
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

// readFromMemory removes the spool's file before its contents are read, and returns its space to the budget.
func (b *snapshotBudget) readFromMemory(directory *datadir.Directory, read func(io.Reader, uint64) error) error {
	spooled, err := directory.Read(datadir.Spool)
	if err := errors.Join(err, directory.Remove(datadir.Spool)); err != nil {
		return err
	}
	length := b.Bytes
	b.Bytes = 0
	return read(bytes.NewReader(spooled), length)
}

// expectsToFit reports whether the disk has as much space as the last snapshot that did not fit has needed.
func (s *snapshotTask) expectsToFit() bool {
	if s.noSpace == nil {
		return true
	}
	free, known := s.disk.Free()
	return !known || free >= s.neededBytes
}

// mayTry reports whether a snapshot may begin by itself. A snapshot that did not fit waits for space. Now and then it
// is measured again, since the state may have shrunk.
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

// postponeForSpace gives up a snapshot that has so many bytes, and needs more space than there is.
func (s *snapshotTask) postponeForSpace(b compaction.Budget) {
	s.neededBytes = b.NeededBytes()
	s.retryAt = time.Now().Add(s.config.ElectionTimeout)
	free := b.FreeAtStart
	if free >= s.neededBytes { // Something else has used the space meanwhile.
		free, _ = s.disk.Free()
	}
	s.setNoSpace(fmt.Errorf("%d bytes are free, and it needs %d", free, s.neededBytes))
}
