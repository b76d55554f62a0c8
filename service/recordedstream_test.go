package service

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing/synctest"

	"google.golang.org/grpc"
)

// A recordedStream is the server's end of a stream, in virtual time. It keeps what is sent.
type recordedStream[Q, A any] struct {
	grpc.ServerStream
	ctx      context.Context
	cancel   context.CancelFunc
	requests chan *Q
	sendErr  error
	stalled  bool // the client reads nothing, so Send waits for the end

	mutex sync.Mutex // a timer may wake the handler, and nothing else orders that after the test's last look
	sent  []*A
	ended bool
	err   error // of the handler
}

// recordStream runs a handler until it waits.
func recordStream[Q, A any](c *VirtualCluster, handle func(*recordedStream[Q, A]) error) *recordedStream[Q, A] {
	s := &recordedStream[Q, A]{requests: make(chan *Q, 1)}
	s.ctx, s.cancel = context.WithCancel(c.Ctx)
	go func() {
		err := handle(s)
		s.mutex.Lock()
		defer s.mutex.Unlock()
		s.err, s.ended = err, true
	}()
	synctest.Wait()
	return s
}

func (s *recordedStream[Q, A]) Context() context.Context { return s.ctx }

func (s *recordedStream[Q, A]) Recv() (*Q, error) {
	select {
	case request, open := <-s.requests:
		if !open {
			return nil, io.EOF
		}
		return request, nil
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

func (s *recordedStream[Q, A]) Send(response *A) error {
	s.mutex.Lock()
	s.sent = append(s.sent, response)
	count := len(s.sent)
	s.mutex.Unlock()
	if s.stalled || count > 10_000 {
		<-s.ctx.Done()
		return s.ctx.Err()
	}
	return s.sendErr
}

// takeSent returns what was sent since the last call.
func (s *recordedStream[Q, A]) takeSent() []*A {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	sent := s.sent
	s.sent = nil
	return sent
}

// outcome returns how the handler has ended once all goroutines wait: with a reason, another error, or OK.
func (s *recordedStream[Q, A]) outcome() string {
	synctest.Wait()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	reason, text, _ := strings.Cut(reasonAndText(s.err), ": ")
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
