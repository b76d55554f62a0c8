package server

import (
	"bufio"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/machines"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A snapshotStream is a snapshot on its way to the log. A goroutine encodes it and hands it over chunk by chunk, so that
// there is never a whole copy of it in memory.
type snapshotStream struct {
	length    uint64
	bytesLeft uint64                // that the log has not taken
	chunk     []byte                // the present chunk, or the part of it that the log has not taken
	chunks    <-chan []byte         // closed after the last one
	taken     chan<- time.Duration  // how long the goroutine pauses before the next chunk
	stop      context.CancelFunc    // ends the goroutine
	written   atomic.Bool           // the log has taken all that the machine has written without an error
	failure   atomic.Pointer[error] // why the state could not be written, if that is known
}

// streamChunkBytes is the longest chunk. Requests wait while the log hashes it, for about a quarter of a millisecond.
const streamChunkBytes = 256 << 10

// streamState starts to encode a state, and releases it in the end.
func (b *backgroundTasks) streamState(state machines.Frozen) *snapshotStream {
	chunks, taken := make(chan []byte, 1), make(chan time.Duration, 1)
	ctx, stop := context.WithCancel(b.context)
	s := &snapshotStream{length: state.Bytes, bytesLeft: state.Bytes, chunks: chunks, taken: taken, stop: stop}
	b.tasks.Go(func() {
		defer b.events.signal()
		defer close(chunks)
		defer state.Release()
		to := bufio.NewWriterSize(snapshotStreamWriter{ctx, b.events, chunks, taken}, streamChunkBytes)
		if err := state.Write(to); err == nil {
			s.written.Store(to.Flush() == nil) // it fails only when the server ends
		} else if ctx.Err() == nil {
			s.failure.Store(&err)
		}
	})
	return s
}

// progress is the share of the state that the log has taken, from 0 to 1.
func (s *snapshotStream) progress() float64 { return 1 - float64(s.bytesLeft)/float64(s.length) }

// writeTo gives a log the chunks that are ready, and has the goroutine pause after each. ended: there are no more.
// complete: their length is the expected one.
func (s *snapshotStream) writeTo(log *wal.Log, result *raft.Snapshot, pause time.Duration) (ended, complete bool) {
	for s.bytesLeft > 0 {
		if s.chunk == nil {
			select {
			case s.chunk = <-s.chunks:
				if s.chunk == nil && s.length == statemachine.UnknownLength && s.written.Load() {
					log.EndSnapshot(result)
					return true, true
				}
				if s.chunk == nil || uint64(len(s.chunk)) > s.bytesLeft {
					return true, false
				}
			default:
				return false, false
			}
		}
		rest := log.AddSnapshot(s.chunk, result)
		s.bytesLeft -= uint64(len(s.chunk) - len(rest))
		if len(rest) > 0 {
			s.chunk = rest
			return false, false // the disk has enough to do
		}
		s.chunk = nil
		s.taken <- pause
	}
	return true, true
}

// A snapshotStreamWriter is the writer's end of a snapshotStream. Write returns when the log has taken all of its bytes, since the
// memory is reused.
type snapshotStreamWriter struct {
	context context.Context
	events  *eventQueue
	chunks  chan<- []byte
	taken   <-chan time.Duration
}

// Write implements [io.Writer].
func (w snapshotStreamWriter) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		chunk := rest[:min(len(rest), streamChunkBytes)]
		rest = rest[len(chunk):]
		w.chunks <- chunk // the previous one was taken
		w.events.signal()
		select {
		case pause := <-w.taken:
			time.Sleep(pause)
		case <-w.context.Done():
			return 0, w.context.Err()
		}
	}
	return len(b), nil
}

// A snapshotReader reads the present snapshot of a log.
type snapshotReader struct {
	log       *wal.Log
	standIn   *standIn // with which the log is shared, or nil
	buffer    []byte
	offset    uint64
	bytesLeft uint64
	chunk     []byte // that was read from the log, and not from this reader
	failed    bool   // the log could not read it
}

// load calls a function that loads the snapshot, while another goroutine reads ahead.
func (s *snapshotReader) load(load func(io.Reader) statemachine.Damage) statemachine.Damage {
	from, to := io.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, err := s.WriteTo(to)
		_ = to.CloseWithError(err)
	}()
	damage := load(bufio.NewReaderSize(from, chunkBytes))
	_ = from.Close()
	<-ended
	return damage
}

// next reads the next chunk from the log, once the last one is used up.
func (s *snapshotReader) next() error {
	switch {
	case len(s.chunk) > 0:
		return nil
	case s.bytesLeft == 0:
		return io.EOF
	}
	s.standIn.acquire()
	s.buffer = append(s.buffer[:0], s.log.Chunk(s.offset, uint32(min(s.bytesLeft, chunkBytes)))...)
	s.standIn.release()
	if s.chunk = s.buffer; len(s.chunk) == 0 {
		s.failed = true
		return io.ErrUnexpectedEOF
	}
	s.offset += uint64(len(s.chunk))
	s.bytesLeft -= uint64(len(s.chunk))
	return nil
}

// Read implements [io.Reader].
func (s *snapshotReader) Read(into []byte) (int, error) {
	if err := s.next(); err != nil {
		return 0, err
	}
	n := copy(into, s.chunk)
	s.chunk = s.chunk[n:]
	return n, nil
}

// WriteTo implements [io.WriterTo].
func (s *snapshotReader) WriteTo(to io.Writer) (written int64, err error) {
	for err = s.next(); err == nil; err = s.next() {
		n, err := to.Write(s.chunk)
		written += int64(n)
		if err != nil {
			return written, err
		}
		s.chunk = nil
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return written, err
}
