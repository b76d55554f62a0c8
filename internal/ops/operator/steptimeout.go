package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// A StepTimeout cancels a context when a procedure makes no progress. A nil *StepTimeout sets no limit.
type StepTimeout struct {
	limit time.Duration
	timer *time.Timer

	mutex   sync.Mutex
	untimed int // calls of Without that are under way
}

// WithStepTimeout returns a context that ends when one step takes longer than the limit.
func WithStepTimeout(ctx context.Context, limit time.Duration) (context.Context, *StepTimeout, context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { end(context.DeadlineExceeded) })
	return ctx, &StepTimeout{limit: limit, timer: timer}, func() { timer.Stop(); end(nil) }
}

func (t *StepTimeout) hasEnded(ctx context.Context) bool {
	return t != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded)
}

// restart restarts the timeout after progress.
func (t *StepTimeout) restart() { t.countUntimed(0) }

// countUntimed changes the number of untimed calls, and restarts the timeout if none is left.
func (t *StepTimeout) countUntimed(change int) {
	if t == nil {
		return
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.untimed += change
	if t.untimed > 0 {
		t.timer.Stop()
	} else {
		t.timer.Reset(t.limit)
	}
}

// suspend stops the timer until the next step.
func (t *StepTimeout) suspend() {
	if t != nil {
		t.timer.Stop()
	}
}

// Without suspends the timeout during a function, and restarts it afterwards. Calls may overlap.
func (t *StepTimeout) Without(do func() error) error {
	t.countUntimed(1)
	defer t.countUntimed(-1)
	return do()
}

// explain returns the message of an error, and says so if the timeout has caused it.
func (t *StepTimeout) explain(ctx context.Context, err error) string {
	message := MessageOf(err)
	if !t.hasEnded(ctx) {
		return message
	}
	late := fmt.Sprintf("nothing has happened for %v: raise --timeout to wait longer", t.limit)
	if message == context.Canceled.Error() { // the timeout has cancelled it
		return late
	}
	return late + ": " + message
}

// An untimedWriter suspends the timeout during each write: a slow output is not the cluster's fault.
type untimedWriter struct {
	to    io.Writer
	steps *StepTimeout
}

// Write implements [io.Writer].
func (s untimedWriter) Write(piece []byte) (int, error) {
	s.steps.suspend()
	defer s.steps.restart()
	written, err := s.to.Write(piece)
	if err != nil {
		err = OutputFailed(err)
	}
	return written, err
}
