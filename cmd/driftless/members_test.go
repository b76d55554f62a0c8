package main

import (
	"errors"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestAJoinThatLeavesALearnerIsPartlyDone(t *testing.T) {
	for reason, want := range map[string]bool{protocol.NotCaughtUp: true, protocol.TooManyMembers: false} {
		refusal, err := status.New(codes.FailedPrecondition, "refused").WithDetails(&errdetails.ErrorInfo{Reason: reason, Domain: protocol.ErrorDomain})
		if err != nil {
			t.Fatal(err)
		}
		if got := errors.As(joinError("a:1", refusal.Err()), new(partialError)); got != want {
			t.Errorf("%s: partly done is %t", reason, got)
		}
	}
}
