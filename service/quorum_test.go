package service_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// The remaining two servers would have no quorum, and could not even add the third one again.
func TestALiveVoterIsNotRemovedRightAfterAnotherFailed(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader := c.Leader()
		live, dead := leader%3+1, (leader+1)%3+1
		c.Kill(dead)
		operator := api.NewClusterClient(c.Dial(leader))
		remove := func(id raft.ID) error {
			_, err := operator.Remove(c.Ctx, &api.RemoveRequest{Id: uint32(id)})
			return err
		}
		if err := remove(live); status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), fmt.Sprintf("do not answer: %d", dead)) {
			c.Errorf("removing server %d while %d is dead: %v", live, dead, err)
		}
		if err := remove(dead); err != nil {
			c.Errorf("removing the dead server: %v", err)
		}
	})
}
