package cli

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/signal"
	"sync/atomic"
	"time"
)

// NotifyContext is [signal.NotifyContext] for a command. A command that catches a signal must still end if its reader has
// stalled, so after the signal, a write to the streams fails once it has blocked for a second.
func (s Streams) NotifyContext(parent context.Context, signals ...os.Signal) (ctx context.Context, stop func()) {
	ctx, end := signal.NotifyContext(parent, signals...)
	if s.interrupt == nil {
		return ctx, end
	}
	detach := context.AfterFunc(ctx, s.interrupt)
	return ctx, func() { detach(); end() }
}

// An interruptibleWriter writes to a pipe or terminal, and abandons a write that blocks after an interrupt. A deadline
// can't do that, because it would need a non-blocking file, and other processes share that mode.
type interruptibleWriter struct {
	file        *os.File
	interrupted <-chan struct{}
	isAbandoned atomic.Bool
}

// interruptible wraps a writer that a stalled reader can block, and returns any other writer as it is.
func interruptible(to io.Writer, interrupted <-chan struct{}) io.Writer {
	if file, is := to.(*os.File); is && !isRegular(file) {
		return &interruptibleWriter{file: file, interrupted: interrupted}
	}
	return to
}

// Write implements [io.Writer].
func (w *interruptibleWriter) Write(data []byte) (int, error) {
	if w.isAbandoned.Load() {
		return 0, ExitError(ExitInterrupted)
	}
	var written int
	done := make(chan error, 1)
	// The goroutine of an abandoned write ends with the process. It has its own copy, because the caller reuses data.
	go func(data []byte) {
		var err error
		written, err = w.file.Write(data)
		done <- err
	}(bytes.Clone(data))
	var expired <-chan time.Time
	for interrupted := w.interrupted; ; {
		select {
		case err := <-done:
			return written, err
		case <-interrupted:
			interrupted, expired = nil, time.After(time.Second)
		case <-expired:
			w.isAbandoned.Store(true)
			return 0, ExitError(ExitInterrupted)
		}
	}
}

// fileOf returns the file behind a stream, or nil if there is none.
func fileOf(to io.Writer) *os.File {
	switch to := to.(type) {
	case textWriter:
		return fileOf(to.to)
	case *interruptibleWriter:
		return to.file
	case *os.File:
		return to
	}
	return nil
}
