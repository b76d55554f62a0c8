package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestTheDetailsOfAServersErrorAreUnderstood(t *testing.T) {
	const code = codes.FailedPrecondition
	foreign, _ := status.New(code, "foreign").WithDetails(&errdetails.ErrorInfo{Domain: "other", Reason: protocol.Busy})
	own := Error{Reason: protocol.Busy, Message: "own", Unknown: true}
	for err, want := range map[error]Error{
		redirectTo("b"):                         {Reason: protocol.NotLeader, Message: "not_leader", code: code, retryDelay: time.Millisecond, leader: "b"},
		serverError(protocol.OutcomeUnknown, 0): {Reason: protocol.OutcomeUnknown, Message: "outcome_unknown", code: code, Unknown: true},
		foreign.Err():                           {Message: "foreign", code: code},
		fmt.Errorf("wrapped: %w", &own):         own,

		serverError(protocol.WrongCluster, 0, protocol.ServerCluster, "00ff"): {Reason: protocol.WrongCluster, Message: "wrong_cluster", code: code, cluster: 255},
	} {
		if got := errorOf(err); *got != want {
			t.Errorf("%v: got %#v, want %#v", err, *got, want)
		}
	}
}

func TestAnErrorNamesTheLastFailureAndWhatEndedTheAttempts(t *testing.T) {
	expectFailure(t, gaveUp(context.Canceled, nil, false), "", "no server has answered (context canceled)")
	err := gaveUp(context.DeadlineExceeded, &Error{Reason: protocol.Busy, Message: "too many"}, true)
	expectFailure(t, err, protocol.Busy, "it may or may not have happened: too many (context deadline exceeded)")
	if !errors.Is(err, context.DeadlineExceeded) || status.Code(err) != codes.DeadlineExceeded {
		t.Errorf("got %#v", err)
	}
}

func TestTheErrorThatHasEndedAContextIsNotTheOutcomeOfTheRequest(t *testing.T) {
	for _, others := range []error{ErrResponseTooLong, &Error{Reason: protocol.Busy, Message: "too many"}} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			ctx, cancel := context.WithCancelCause(f.ctx)
			cancel(others)
			_, err := f.client("a").Put(ctx, "k", nil)
			if errors.Is(err, others) || !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), others.Error()) {
				t.Errorf("after %v: got %#v", others, err)
			}
		})
	}
}
