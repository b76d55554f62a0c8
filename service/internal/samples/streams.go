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

// A RecordedStream is a fake of the server's end of a gRPC stream, with requests of type Q and responses of type A. The
// test plays the client: it supplies the requests, and inspects the responses that the stream has recorded. The stream
// must be used within a [synctest] bubble.
type RecordedStream[Q, A any] struct {
	grpc.ServerStream
	Ctx context.Context
	// Cancel ends Ctx, the stream's context, as if the client had left.
	Cancel context.CancelFunc
	// Requests supplies the requests that Recv returns. Closing it makes Recv return [io.EOF].
	Requests chan *Q
	// SendErr is what Send returns after it has recorded a response.
	SendErr error
	// Stalled simulates a client that reads nothing: Send blocks until Ctx ends.
	Stalled bool

	// mutex guards the fields below. It is needed because a timer may wake the handler, and nothing else orders the
	// handler's writes after the test's last read.
	mutex sync.Mutex
	// Sent holds the responses since the last call of TakeSent.
	Sent  []*A
	ended bool
	// err is what the handler has returned, once ended is set.
	err error
}

// RecordStream runs a handler with a new stream in another goroutine. It returns the stream once the handler has
// returned or is blocked, as are all other goroutines of the bubble.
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

// Recv returns the next request that the test supplies. It fails if Requests is closed or the context ends.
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

// Send records a response, and returns SendErr. It blocks until the context ends instead if the stream is stalled, or
// if more than 10,000 responses have piled up, which stops a handler that would send for ever.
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

// TakeSent returns the responses that were sent since the last call, and forgets them.
func (s *RecordedStream[Q, A]) TakeSent() []*A {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	sent := s.Sent
	s.Sent = nil
	return sent
}

// Outcome waits until all goroutines are blocked, and then describes the state of the handler. It returns "running",
// "OK", the reason of the handler's error, or the text of an error that has no reason.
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

// A StreamInContext is a [grpc.ServerStream] that implements only Context. A test embeds it in a fake stream, and adds
// the methods that its handler calls.
type StreamInContext struct {
	grpc.ServerStream
	Ctx context.Context
}

// Context implements [grpc.ServerStream].
func (s StreamInContext) Context() context.Context { return s.Ctx }

// A DelayingContext calls Delay whenever its Done method is called, which a request does when it is about to wait. A
// test can thereby hold up the request, or act at exactly that point.
type DelayingContext struct {
	context.Context
	Delay func()
}

// Done implements [context.Context].
func (d DelayingContext) Done() <-chan struct{} {
	d.Delay()
	return d.Context.Done()
}
