package service

import (
	"context"
	"io"
	"strings"
	"testing/synctest"

	"google.golang.org/grpc"
)

// A recordedStream is the server's end of a stream, in virtual time. It keeps what is sent.
type recordedStream[Q, A any] struct {
	grpc.ServerStream
	ctx      context.Context
	cancel   context.CancelFunc
	requests chan *Q
	sent     []*A
	sendErr  error
	stalled  bool // the client reads nothing, so Send waits for the end
	ended    bool
	err      error // of the handler
}

// recordStream runs a handler until it waits.
func recordStream[Q, A any](c *VirtualCluster, handle func(*recordedStream[Q, A]) error) *recordedStream[Q, A] {
	s := &recordedStream[Q, A]{requests: make(chan *Q, 1)}
	s.ctx, s.cancel = context.WithCancel(c.Ctx)
	go func() { s.err = handle(s); s.ended = true }()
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
	if s.sent = append(s.sent, response); s.stalled || len(s.sent) > 10_000 {
		<-s.ctx.Done()
		return s.ctx.Err()
	}
	return s.sendErr
}

// outcome returns how the handler has ended once all goroutines wait: with a reason, another error, or OK.
func (s *recordedStream[Q, A]) outcome() string {
	synctest.Wait()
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
