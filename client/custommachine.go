package client

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// ErrResponseTooLong is returned for a command that was applied, but whose response can't be delivered. It is no
// [Error], which would say that the command was not applied, or may not have been.
var ErrResponseTooLong = fmt.Errorf("driftless: the command was applied, but its response has more than %d bytes", protocol.ResponseBytesMax)

// Apply has a custom state machine apply a command exactly once, and returns its response. Commands have up to
// 1 MiB, responses up to 8 KiB.
func (c *Client) Apply(ctx context.Context, command []byte) ([]byte, error) {
	if err := checkLength("command", command); err != nil {
		return nil, err
	}
	answer, err := c.change(ctx, "apply", func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_Apply{Apply: &api.ApplyRequest{Command: command, Session: s}}}
	})
	if failure, is := errors.AsType[*Error](err); is && failure.Reason == protocol.ResponseTooLong {
		return nil, ErrResponseTooLong
	}
	return answer.GetApply().GetResponse(), err
}

// Query sends a query to a custom state machine, and returns its answer. Both have up to 1 MiB.
func (c *Client) Query(ctx context.Context, query []byte, freshness Freshness) ([]byte, error) {
	if err := checkLength("question", query); err != nil {
		return nil, err
	}
	answer, err := c.read(ctx, "query", freshness, func() *api.Question {
		return &api.Question{Request: &api.Question_Query{
			Query: &api.QueryRequest{Question: query, Freshness: freshness.mode, StalenessMaxMs: freshness.boundMs},
		}}
	})
	return answer.GetQuery().GetAnswer(), err
}

// checkLength is checkItem for a command or a query.
func checkLength(what string, bytes []byte) error {
	if len(bytes) > protocol.ValueBytesMax {
		return &Error{Reason: protocol.ValueTooLong, code: codes.InvalidArgument, Message: fmt.Sprintf("a %s has at most %d bytes, not %d", what, protocol.ValueBytesMax, len(bytes))}
	}
	return nil
}
