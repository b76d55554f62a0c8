package samples

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing/synctest"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/service/internal/expect"
)

// A RecordedStream is the server's end of a stream, in virtual time. It keeps what is sent.
type RecordedStream[Q, A any] struct {
	grpc.ServerStream
	Ctx      context.Context
	Cancel   context.CancelFunc
	Requests chan *Q
	SendErr  error
	Stalled  bool // the client reads nothing, so Send waits for the end

	mutex sync.Mutex // a timer may wake the handler, and nothing else orders that after the test's last look
	Sent  []*A
	ended bool
	err   error // of the handler
}

// RecordStream runs a handler until it waits.
func RecordStream[Q, A any](ctx context.Context, handle func(*RecordedStream[Q, A]) error) *RecordedStream[Q, A] {
	s := &RecordedStream[Q, A]{Requests: make(chan *Q, 1)}
	s.Ctx, s.Cancel = context.WithCancel(ctx)
	go func() {
		err := handle(s)
		s.mutex.Lock()
		defer s.mutex.Unlock()
		s.err, s.ended = err, true
	}()
	synctest.Wait()
	return s
}

// Context implements [grpc.ServerStream].
func (s *RecordedStream[Q, A]) Context() context.Context { return s.Ctx }

// Recv waits for the test's next request.
func (s *RecordedStream[Q, A]) Recv() (*Q, error) {
	select {
	case request, open := <-s.Requests:
		if !open {
			return nil, io.EOF
		}
		return request, nil
	case <-s.Ctx.Done():
		return nil, s.Ctx.Err()
	}
}

// Send keeps a response.
func (s *RecordedStream[Q, A]) Send(response *A) error {
	s.mutex.Lock()
	s.Sent = append(s.Sent, response)
	count := len(s.Sent)
	s.mutex.Unlock()
	if s.Stalled || count > 10_000 {
		<-s.Ctx.Done()
		return s.Ctx.Err()
	}
	return s.SendErr
}

// TakeSent returns what was sent since the last call.
func (s *RecordedStream[Q, A]) TakeSent() []*A {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	sent := s.Sent
	s.Sent = nil
	return sent
}

// Outcome returns how the handler has ended once all goroutines wait: with a reason, another error, or OK.
func (s *RecordedStream[Q, A]) Outcome() string {
	synctest.Wait()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	reason, text, _ := strings.Cut(expect.ReasonAndText(s.err), ": ")
	switch {
	case !s.ended:
		return "running"
	case s.err == nil:
		return "OK"
	case reason == "":
		return text
	}
	return reason
}

// A StreamInContext is a stream that has nothing but a context.
type StreamInContext struct {
	grpc.ServerStream
	Ctx context.Context
}

// Context implements [grpc.ServerStream].
func (s StreamInContext) Context() context.Context { return s.Ctx }

// A DelayingContext calls a function whenever a request is about to wait.
type DelayingContext struct {
	context.Context
	Delay func()
}

// Done implements [context.Context].
func (d DelayingContext) Done() <-chan struct{} {
	d.Delay()
	return d.Context.Done()
}
