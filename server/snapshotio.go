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

// A snapshotStream is a snapshot on its way to the log. A goroutine encodes it and hands it over chunk by chunk, so that
// there is never a whole copy of it in memory.
type snapshotStream struct {
	length    uint64
	budget    *snapshotBudget       // nil if the length is known, and so was checked before
	movedAt   time.Time             // is when the log has last taken a chunk.
	isDropped bool                  // The log no longer has the snapshot, whose bytes are only counted.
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

// idleFor returns for how long the snapshot has made no progress. One that is only counted has its own problem.
func (s *snapshotStream) idleFor(now time.Time) time.Duration {
	if s.isDropped {
		return 0
	}
	return now.Sub(s.movedAt)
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
		s.chunk, s.movedAt = nil, time.Now()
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
