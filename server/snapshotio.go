package server

import (
	"bufio"
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A snapshotStream carries a snapshot from the state machine to the log.
//
// Encoding a state is slow, so it needs a goroutine of its own, but only the main loop may use the log. The goroutine
// therefore hands the state over one chunk at a time, so that the stream never holds a whole copy in memory:
//
//	encoding goroutine                       main loop
//	sends a chunk, and wakes the loop   ->   gives the chunk to the log, as fast as the disk allows
//	sleeps for the pause                <-   replies with a pause
//	closes the channel of chunks        ->   ends the snapshot
//
// A chunk's memory belongs to the loop until the loop replies. The goroutine writes only the atomic fields and the
// budget.
type snapshotStream struct {
	length    uint64                // It may be [statemachine.UnknownLength].
	budget    *snapshotBudget       // It is nil if the length is known, since then the space was checked.
	movedAt   time.Time             // This is when the log last took a chunk.
	isDropped bool                  // The log has discarded the snapshot, whose bytes are only counted.
	bytesLeft uint64                // The log has yet to take this many bytes of the length.
	chunk     []byte                // This is the part of the current chunk that the log has not taken.
	chunks    <-chan []byte         // The goroutine closes it after the last chunk.
	taken     chan<- time.Duration  // It carries the pause that the goroutine makes before the next chunk.
	stop      context.CancelFunc    // It ends the goroutine.
	written   atomic.Bool           // The whole state was written without an error, and the log has taken every byte.
	failure   atomic.Pointer[error] // This is why the state could not be written, if that is known.
}

// streamChunkBytes is the size of the largest chunk. Requests wait while the log hashes a chunk, which takes about a
// quarter of a millisecond at this size.
const streamChunkBytes = 256 << 10

// streamState starts a goroutine that encodes a frozen state, and releases the state afterwards.
func (b *backgroundTasks) streamState(state hosting.Frozen, budget *snapshotBudget) *snapshotStream {
	chunks, taken := make(chan []byte, 1), make(chan time.Duration, 1)
	ctx, stop := context.WithCancel(b.context)
	s := &snapshotStream{length: state.Bytes, bytesLeft: state.Bytes, chunks: chunks, taken: taken, stop: stop}
	s.movedAt = time.Now()
	var toLog io.Writer = snapshotStreamWriter{ctx, b.events, chunks, taken}
	s.budget = budget
	if budget != nil {
		budget.context, toLog = ctx, budget.limit(toLog)
	}
	b.tasks.Go(func() {
		defer b.callbacks.Enter()()
		defer b.events.signal()
		defer close(chunks)
		defer state.Release()
		to := bufio.NewWriterSize(toLog, streamChunkBytes)
		if err := state.Write(to); err == nil {
			s.written.Store(to.Flush() == nil && !s.isOverBudget()) // Flush fails only when the server ends.
		} else if ctx.Err() == nil {
			s.failure.Store(&err)
		}
	})
	return s
}

func (s *snapshotStream) isOverBudget() bool { return s.budget != nil && s.budget.isSpent.Load() }

// idleFor returns how long the snapshot has made no progress. It returns 0 for a snapshot whose bytes are only counted,
// because the lack of space is reported as a problem already.
func (s *snapshotStream) idleFor(now time.Time) time.Duration {
	if s.isDropped {
		return 0
	}
	return now.Sub(s.movedAt)
}

// progress returns the share of the state that the log has taken, from 0 to 1.
func (s *snapshotStream) progress() float64 { return 1 - float64(s.bytesLeft)/float64(s.length) }

// writeTo gives the log the chunks that are ready, without waiting, and has the goroutine pause after each chunk. The
// result ended says that no more chunks follow, and complete that the log has the whole state, with the expected
// length.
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
			return false, false // The disk is busy, so the rest waits for a later turn.
		}
		s.chunk, s.movedAt = nil, time.Now()
		s.taken <- pause
	}
	return true, true
}

// A snapshotStreamWriter is the encoding goroutine's end of a snapshotStream. Write returns only when the log has taken
// all the bytes, because the caller reuses their memory.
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
		w.chunks <- chunk // This does not block, because the previous chunk has been taken.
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
