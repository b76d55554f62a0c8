package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// ErrResponseTooLong means that a command was applied, but its response was too long to be delivered. Don't retry the
// command. The response exceeded the servers' limit, or it was lost and was longer than the 8 KiB that a session keeps
// for a retry.
//
// ErrResponseTooLong is not an [*Error], because an Error would say that the command was not applied, or may not have
// been.
var ErrResponseTooLong = errors.New("driftless: the command was applied, but its response is too long")

// Apply sends a command to the cluster's custom state machine, waits until it has been applied, and returns the state
// machine's response. However often the client has to retry, the command is applied only once. If the servers run the
// key-value store, Apply fails with the reason WRONG_MACHINE.
//
// Unless the servers have other limits, a command may have up to 1 MiB and a response up to 8 KiB. A longer command
// fails with the reason VALUE_TOO_LONG, and a longer response with [ErrResponseTooLong].
func (c *Client) Apply(ctx context.Context, command []byte) ([]byte, error) {
	answer, err := c.send(ctx, &write{name: "apply", commandBytes: len(command), question: func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_Apply{Apply: &api.ApplyRequest{Command: command, Session: s}}}
	}})
	if failure, is := errors.AsType[*Error](err); is && failure.Reason == protocol.ResponseTooLong {
		return nil, ErrResponseTooLong
	}
	return answer.GetApply().GetResponse(), err
}

// Query sends a read-only query to the cluster's custom state machine, in the given consistency mode, and returns the
// result. While a server reports that it is working on the query, the client waits for that server until ctx is done,
// and does not send the query to another server.
//
// Unless the servers have other limits, the query and its result may each have up to 1 MiB. Otherwise Query fails with
// the reason VALUE_TOO_LONG or RESPONSE_TOO_LONG.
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
			case <-sent.running:
				// End the attempt and wait outside it, because other callers wait while it searches for the leader.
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
			return nil, gaveUp(protocol.Cause(ctx), errorOf(err), false)
		case withoutEffect(err).permanent():
			return nil, withoutEffect(err)
		}
		c.servers.noteFailedAttempt(running.pipeline.server, errorOf(err)) // The next attempt would otherwise return to that server.
	}
}

// checkLength is like checkItem for a command or query. If the request is longer than the default limit, checkLength
// asks the server for its actual limit.
func (s *server) checkLength(ctx context.Context, what string, bytes int) error {
	limit := protocol.ValueBytesMax
	if bytes <= limit {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	own, err := statusOf(ctx, s.route(ctx), &api.StatusRequest{})
	if err != nil && errorOf(err).code != codes.Unimplemented { // A proxy may have no route for status requests.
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
