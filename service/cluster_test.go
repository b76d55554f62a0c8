package service_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// newServer starts a server with an empty disk, which knows no other server.
func newServer(c *fixtures.Cluster, id raft.ID) api.ClusterClient {
	c.Helper()
	c.Disk(id).Wipe()
	fixtures.StartWith(c, id, func(config *service.Config) { config.Server.Peers = nil })
	return api.NewClusterClient(c.Dial(id))
}

// partsOfMembers returns the leader's list of members.
func partsOfMembers(c *fixtures.Cluster) map[uint32]api.Member_Part {
	c.Helper()
	status, err := api.NewClusterClient(c.Dial(c.Leader())).Status(c.Context(), &api.StatusRequest{})
	if err != nil {
		c.Fatal(err)
	}
	members := map[uint32]api.Member_Part{}
	for _, m := range status.GetMembers() {
		members[m.GetId()] = m.GetPart()
	}
	return members
}

// atLeader repeats a request at the leader until it succeeds.
func atLeader(c *fixtures.Cluster, do func(api.ClusterClient) error) {
	c.Helper()
	var err error
	c.Until("the request succeeds", func() bool {
		err = do(api.NewClusterClient(c.Dial(c.Leader())))
		return err == nil
	})
}

func TestRequestsToAddAndRemoveServersMayBeRepeated(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		joining := newServer(c, 4)
		if s, err := joining.Status(c.Ctx, &api.StatusRequest{}); err != nil || s.GetCluster() != 0 {
			c.Fatalf("an empty server: %v, %v", s, err)
		}
		through := c.Services[c.Follower()].Address()
		for range 2 {
			if _, err := joining.Join(c.Ctx, &api.JoinRequest{Through: through, Id: 4, Learner: true}); err != nil {
				c.Fatal(err)
			}
		}
		if part := partsOfMembers(c)[4]; part != api.Member_LEARNER {
			c.Errorf("the server that joined as a learner is a %v", part)
		}
		for range 2 {
			atLeader(c, func(s api.ClusterClient) error {
				_, err := s.Promote(c.Ctx, &api.PromoteRequest{Id: 4})
				return err
			})
		}
		if part := partsOfMembers(c)[4]; part != api.Member_VOTER {
			c.Errorf("the promoted server is a %v", part)
		}
		old := c.Leader()
		for range 2 {
			atLeader(c, func(s api.ClusterClient) error {
				_, err := s.Remove(c.Ctx, &api.RemoveRequest{Id: uint32(old)})
				return err
			})
		}
		if members := partsOfMembers(c); len(members) != 3 || members[uint32(old)] != api.Member_NONE {
			c.Errorf("without server %d there are %v", old, members)
		}
	})
}

func TestAMemberBeyondTheMaximumIsRefused(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		for id := uint32(4); id <= raft.MaxMembers+1; id++ {
			atLeader(c, func(s api.ClusterClient) error {
				ctx, cancel := context.WithTimeout(c.Ctx, 10*time.Second)
				defer cancel()
				_, err := s.Add(ctx, &api.AddRequest{Id: id, Incarnation: 1, Address: memhosts.PeerAddress(99)})
				if id > raft.MaxMembers && reasonIn(err) == "TOO_MANY_MEMBERS" {
					return nil
				}
				return err
			})
		}
		if members := partsOfMembers(c); len(members) != raft.MaxMembers {
			c.Errorf("there are %d members", len(members))
		}
	})
}

func TestAServerThatHasLostItsDiskJoinsAgainWithTheSameID(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		lost := c.Follower()
		c.Kill(lost)
		if _, err := newServer(c, lost).Join(c.Ctx, &api.JoinRequest{Through: c.Services[c.Leader()].Address(), Id: uint32(lost)}); err != nil {
			c.Fatal(err)
		}
		if members := partsOfMembers(c); len(members) != 3 || members[uint32(lost)] != api.Member_VOTER {
			c.Errorf("after server %d has come again there are %v", lost, members)
		}
	})
}

// reasonIn returns the reason of an error, or nothing.
func reasonIn(err error) string {
	reason, _ := errorinfo.Reason(err)
	return reason
}

func TestASnapshotIsStoredWhenItsRequestIsAnswered(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader := c.Dial(c.Leader())
		if _, err := api.NewKeyValueClient(leader).Put(c.Ctx, &api.PutRequest{Key: "key"}); err != nil {
			c.Fatal(err)
		}
		first, err := api.NewClusterClient(leader).Snapshot(c.Ctx, &api.SnapshotRequest{})
		if err != nil || first.GetIndex() == 0 {
			c.Fatal(first, err)
		}
		again, err := api.NewClusterClient(leader).Snapshot(c.Ctx, &api.SnapshotRequest{})
		if err != nil || again.GetIndex() < first.GetIndex() {
			c.Errorf("index %d after %d, %v", again.GetIndex(), first.GetIndex(), err)
		}
	})
}

func TestConcurrentSnapshotRequestsAllSucceed(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader := c.Dial(c.Leader())
		var tasks sync.WaitGroup
		for i := range 8 {
			tasks.Go(func() {
				put, err := api.NewKeyValueClient(leader).Put(c.Ctx, &api.PutRequest{Key: fmt.Sprint(i)})
				if err != nil {
					c.Error(err)
					return
				}
				snapshot, err := api.NewClusterClient(leader).Snapshot(c.Ctx, &api.SnapshotRequest{})
				if err != nil || snapshot.GetIndex() < put.GetRevision() {
					c.Errorf("index %d for what was put at %d, %v", snapshot.GetIndex(), put.GetRevision(), err)
				}
			})
		}
		tasks.Wait()
	})
}

func TestAServerIsHealthyWhileItHasALeader(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		c.Leader()
		survivor := c.Follower()
		health := grpc_health_v1.NewHealthClient(c.Dial(survivor))
		awaitHealth := func(want grpc_health_v1.HealthCheckResponse_ServingStatus) {
			c.Helper()
			c.Until(want.String(), func() bool {
				answer, err := health.Check(c.Ctx, &grpc_health_v1.HealthCheckRequest{})
				return err == nil && answer.GetStatus() == want
			})
		}
		awaitHealth(grpc_health_v1.HealthCheckResponse_SERVING)
		for id := range c.Services {
			if id != survivor {
				c.Kill(id)
			}
		}
		awaitHealth(grpc_health_v1.HealthCheckResponse_NOT_SERVING)
		if code, answer := curl(c, "GET", "http://"+c.Services[survivor].Address()+"/health", ""); code != 503 {
			c.Errorf("over HTTP it is %d %s", code, answer)
		}
	})
}

func TestAWatchEndsAtAServerWithoutALeader(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		c.Leader()
		survivor := c.Follower()
		watch, err := api.NewKeyValueClient(c.Dial(survivor)).Watch(c.Ctx, &api.WatchRequest{})
		if err != nil {
			c.Fatal(err)
		}
		if _, err := watch.Recv(); err != nil { // it has begun
			c.Fatal(err)
		}
		for id := range c.Services {
			if id != survivor {
				c.Kill(id)
			}
		}
		if _, err := watch.Recv(); reasonIn(err) != "NO_LEADER" {
			c.Errorf("it ended with %v", err)
		}
	})
}
