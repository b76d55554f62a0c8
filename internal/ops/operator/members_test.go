package operator

import (
	"context"
	"errors"
	"strings"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

func TestNoServerJoinsAnotherClusterThanThatOfTheContext(t *testing.T) {
	foreign, c := scripted.ServeFixed(t, 1)
	known := Target{Name: "prod", Cluster: 9, Servers: foreign}
	if _, err := (&Session{Target: known, Client: c}).leaderToJoin(t.Context(), Server{ID: 4}, false); err == nil || !strings.Contains(err.Error(), "prod is for cluster "+wording.ClusterName(9)) {
		t.Errorf("got %v", err)
	}
}

func TestAJoinThatLeavesALearnerIsPartlyDone(t *testing.T) {
	for reason, want := range map[string]bool{protocol.NotCaughtUp: true, protocol.NoQuorum: true, protocol.TooManyMembers: false} {
		info := &errdetails.ErrorInfo{Reason: reason, Domain: protocol.ErrorDomain}
		if reason == protocol.NoQuorum {
			info.Metadata = map[string]string{protocol.Begun: "true"}
		}
		refusal, err := status.New(codes.FailedPrecondition, "refused").WithDetails(info)
		if err != nil {
			t.Fatal(err)
		}
		if got := errors.As(joinError("a:1", refusal.Err(), ""), new(PartialError)); got != want {
			t.Errorf("%s: partly done is %t", reason, got)
		}
	}
}

func TestMembersAreNotCertainWhileAChangeIsUnderWay(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end()
	if now, err := new(Session).awaitSettled(ended, &clusterview.Status{Cluster: wording.ClusterName(7), Leader: 1}); err == nil {
		t.Errorf("got %+v, want an error", now)
	}
}
