package logging

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// This file queues log lines, so that a blocked log output does not block the process.
//
// # Invariants
//
//   - While the log is fast, a line is written when its call returns. So a crash loses none.
//   - Callers wait for the log for at most maxWait in a second. Beyond that lines are queued, and beyond maxLines dropped.
//   - Lines keep their order, and a line says how many were dropped.

const (
	maxWait      = 100 * time.Millisecond
	maxLines     = 1000
	flushTimeout = time.Second
)

// Queued returns a logger that writes to the given logger through a queue, and adds the [Hints]. A
// logger that is already wrapped is returned as it is.
func Queued(logger *slog.Logger) *slog.Logger {
	if _, is := logger.Handler().(queueHandler); is {
		return logger
	}
	logger = WithHints(logger)
	return slog.New(queueHandler{logger.Handler(), &queue{logger: logger}})
}

// Flush waits for up to a second until a wrapped logger has written all lines, and its goroutine has ended.
func Flush(logger *slog.Logger) {
	h, is := logger.Handler().(queueHandler)
	if !is {
		return
	}
	h.queue.mutex.Lock()
	empty := h.queue.empty
	h.queue.mutex.Unlock()
	if empty != nil {
		await(empty, flushTimeout)
	}
}

func await(done <-chan struct{}, limit time.Duration) {
	select {
	case <-done:
	case <-time.After(limit):
	}
}

type queueHandler struct {
	slog.Handler
	queue *queue
}

// WithAttrs implements [slog.Handler].
func (h queueHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return queueHandler{h.Handler.WithAttrs(attributes), h.queue}
}

// WithGroup implements [slog.Handler].
func (h queueHandler) WithGroup(name string) slog.Handler {
	return queueHandler{h.Handler.WithGroup(name), h.queue}
}

// Handle implements [slog.Handler].
func (h queueHandler) Handle(ctx context.Context, record slog.Record) error {
	record, q, begun := record.Clone(), h.queue, time.Now()
	empty, limit := q.add(begun, func() { _ = h.Handler.Handle(ctx, record) }) // a logger ignores the error, too
	if limit > 0 {
		await(empty, limit)
		q.mutex.Lock()
		defer q.mutex.Unlock()
		q.waited += time.Since(begun)
	}
	return nil
}

// A queue has a goroutine for as long as it has lines.
type queue struct {
	logger *slog.Logger // logger is the wrapped logger, which reports dropped lines.

	mutex   sync.Mutex
	lines   []func()
	dropped int
	empty   chan struct{} // empty is closed when the goroutine ends, and is nil while none runs.
	second  time.Time
	waited  time.Duration // waited is how long callers have waited since the time in second.
}

// add queues a line, and returns what its caller should wait for, and for how long.
func (q *queue) add(now time.Time, line func()) (empty <-chan struct{}, limit time.Duration) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if len(q.lines) == maxLines {
		q.dropped++
		return nil, 0
	}
	q.lines = append(q.lines, line)
	if q.empty == nil {
		if now.Sub(q.second) >= time.Second {
			q.second, q.waited = now, 0
		}
		q.empty = make(chan struct{})
		go q.write()
	}
	return q.empty, maxWait - q.waited
}

func (q *queue) write() {
	for lines, dropped := q.take(); len(lines) > 0; lines, dropped = q.take() {
		for _, line := range lines {
			line()
		}
		if dropped > 0 {
			q.logger.Warn("log lines were dropped", "lines", dropped)
		}
	}
}

func (q *queue) take() (lines []func(), dropped int) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	lines, dropped, q.lines, q.dropped = q.lines, q.dropped, nil, 0
	if len(lines) == 0 {
		close(q.empty)
		q.empty = nil
	}
	return lines, dropped
}
