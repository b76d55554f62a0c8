package client_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

// advertiseWrongAddress has the servers of the first cluster advertise the client address of the other one's leader.
func advertiseWrongAddress(id raft.ID, config *service.Config) {
	if id <= 3 {
		config.Server.ClientAddress = memhosts.Address(otherLeader)
	}
}

func TestAForwardedPutDoesNotReachAnotherCluster(t *testing.T) {
	t.Parallel()
	withCluster(t, advertiseWrongAddress, func(t *testing.T, c *cluster) {
		follower := c.Follower()
		second := c.startOtherCluster()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+memhosts.Address(follower)+"/v1/keys/key", strings.NewReader("value"))
		if err != nil {
			t.Fatal(err)
		}
		if response, err := c.HTTP(nil).Do(request); err == nil {
			_ = response.Body.Close()
			t.Errorf("a put that never reached its leader is answered with %s", response.Status)
		}
		if second.has("key", "value") {
			t.Error("another cluster has the key")
		}
	})
}

func TestAnOperatorsRequestDoesNotReachAnotherCluster(t *testing.T) {
	t.Parallel()
	withCluster(t, advertiseWrongAddress, func(t *testing.T, c *cluster) {
		follower := c.Follower()
		second := c.startOtherCluster()
		operator := c.newClient(follower)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := operator.Cluster(ctx, func(leader api.ClusterClient) error {
			_, err := leader.Remove(ctx, &api.RemoveRequest{Id: otherLeader + 1})
			return err
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a server was removed without the leader: %v", err)
		}
		status, err := second.Services[otherLeader].Server().Status(t.Context())
		if err != nil || len(status.Members) != 3 {
			t.Errorf("the other cluster has %d members left, %v", len(status.Members), err)
		}
	})
}

func TestAWatchFromNowDoesNotFollowAnotherCluster(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		config := c.ClientConfig(c.Leader())
		config.Cluster = 8
		pinned := newCheckedClient(t, config)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for event, err := range pinned.Watch(ctx, "", client.Now) {
			if reasonOf(err) != "WRONG_CLUSTER" {
				t.Errorf("got %v, %v", event, err)
			}
			break
		}
	})
}
