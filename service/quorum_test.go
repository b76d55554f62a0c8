package service_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// The remaining two servers would have no quorum, and could not even add the third one again.
func TestALiveVoterIsNotRemovedRightAfterAnotherFailed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cluster := servicetest.StartCluster(t, nil, nil)
	leader := cluster.Leader()
	live, dead := leader%3+1, (leader+1)%3+1
	cluster.Kill(dead)
	operator := api.NewClusterClient(cluster.Dial(leader))
	remove := func(id raft.ID) error {
		_, err := operator.Remove(t.Context(), &api.RemoveRequest{Id: uint32(id)})
		return err
	}
	if err := remove(live); status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), fmt.Sprintf("do not answer: %d", dead)) {
		t.Errorf("removing server %d while %d is dead: %v", live, dead, err)
	}
	if err := remove(dead); err != nil {
		t.Errorf("removing the dead server: %v", err)
	}
}
