package server

import (
	"errors"
	"io"
	"sync"
	"testing"
)

func TestAStreamKeepsWhyItsStateWasNotWritten(t *testing.T) {
	var tasks sync.WaitGroup
	background := &backgroundTasks{context: t.Context(), tasks: &tasks, events: newEventQueue()}
	s := background.streamState(1, func(io.Writer) error { return io.ErrShortWrite })
	defer s.stop()
	tasks.Wait()
	ended, complete := s.writeTo(nil, nil, 0)
	if failure := s.failure.Load(); !ended || complete || failure == nil || !errors.Is(*failure, io.ErrShortWrite) {
		t.Errorf("ended %t, complete %t, failure %v", ended, complete, failure)
	}
}
