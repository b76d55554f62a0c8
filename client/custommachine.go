package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// ErrResponseTooLong is returned for a command that was applied, but whose response can't be delivered. It is no
// [Error], which would say that the command was not applied, or may not have been.
var ErrResponseTooLong = protocol.ErrResponseTooLong

// Apply has a custom state machine apply a command exactly once, and returns its response. Commands have up to
// 1 MiB, and responses up to 8 KiB, unless the servers have other limits.
func (c *Client) Apply(ctx context.Context, command []byte) ([]byte, error) {
	answer, err := c.send(ctx, &write{name: "apply", commandBytes: len(command), question: func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_Apply{Apply: &api.ApplyRequest{Command: command, Session: s}}}
	}})
	if failure, is := errors.AsType[*Error](err); is && failure.Reason == protocol.ResponseTooLong {
		return nil, ErrResponseTooLong
	}
	return answer.GetApply().GetResponse(), err
}

// Query sends a query to a custom state machine, and returns its answer. Both have up to 1 MiB, unless the servers have
// other limits. While a server says that it works on the query, no other is asked, however long that takes.
func (c *Client) Query(ctx context.Context, query []byte, freshness Freshness) (_ []byte, failure error) {
	traceparent, end := c.trace(ctx, "query")
	defer func() { end(failure) }()
	request := &api.Question_Query{
		Query: &api.QueryRequest{Question: query, Freshness: freshness.mode, StalenessMaxMs: freshness.boundMs},
	}
	for {
		var running *call
		answer, err := c.retryRead(ctx, freshness, func(s *server) (*api.Answer, error) {
			if err := s.checkLength(ctx, "question", len(query)); err != nil {
				return nil, err
			}
			sent := s.start(ctx, 0, traceparent, &api.Question{Request: request, ReportRunning: true})
			select {
			case <-sent.running: // The attempt ends here, since other callers wait while it searches for the leader.
				running = sent
				return nil, nil
			case <-sent.done:
			case <-ctx.Done():
			}
			return sent.await(ctx)
		})
		if running == nil {
			return answer.GetQuery().GetAnswer(), err
		}
		answer, err = running.await(ctx)
		switch {
		case err == nil:
			return answer.GetQuery().GetAnswer(), nil
		case ctx.Err() != nil:
			return nil, gaveUp(outcome.Cause(ctx), errorOf(err), false)
		case withoutEffect(err).permanent():
			return nil, withoutEffect(err)
		}
	}
}

// checkLength is checkItem for a command or a query. If that is longer than all servers take, it asks for the limit.
func (s *server) checkLength(ctx context.Context, what string, bytes int) error {
	limit := protocol.ValueBytesMax
	if bytes <= limit {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	own, err := statusOf(ctx, s.route(ctx), &api.StatusRequest{})
	if err != nil && errorOf(err).code != codes.Unimplemented { // A proxy may have no route for it.
		return &Error{Message: errorOf(err).Message, code: codes.Unavailable}
	}
	if set, err := strconv.Atoi(own.GetSettings()[protocol.CommandBytesSetting]); err == nil {
		limit = set
	}
	if bytes > limit {
		return &Error{
			Reason: protocol.ValueTooLong, code: codes.InvalidArgument,
			Message: fmt.Sprintf("a %s has at most %d bytes, not %d", what, limit, bytes),
		}
	}
	return nil
}
