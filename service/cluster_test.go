package service_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A cluster has methods for operators.
type cluster struct{ *servicetest.Cluster }

// newServer starts a server that belongs to no cluster.
func (c cluster) newServer(id raft.ID) api.ClusterClient {
	c.Helper()
	c.Start(id, service.Config{Server: server.Config{
		Directory: c.TempDir(), Address: c.Peers[id], Storage: wal.Options{SegmentBytes: 1 << 22}, ElectionTimeout: servicetest.ElectionTimeout,
	}})
	return api.NewClusterClient(c.Dial(id))
}

// members returns the leader's list of members.
func (c cluster) members() map[uint32]api.Member_Part {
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
func (c cluster) atLeader(do func(api.ClusterClient) error) {
	c.Helper()
	var err error
	c.Until("the request succeeds", func() bool {
		err = do(api.NewClusterClient(c.Dial(c.Leader())))
		return err == nil
	})
}

func TestRequestsToAddAndRemoveServersMayBeRepeated(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	newServer := c.newServer(4)
	if s, err := newServer.Status(t.Context(), &api.StatusRequest{}); err != nil || s.GetCluster() != 0 {
		t.Fatalf("an empty server: %v, %v", s, err)
	}
	through := c.Services[c.Follower()].Address()
	for range 2 {
		if _, err := newServer.Join(t.Context(), &api.JoinRequest{Through: through, Id: 4, Learner: true}); err != nil {
			t.Fatal(err)
		}
	}
	if part := c.members()[4]; part != api.Member_LEARNER {
		t.Errorf("the server that joined as a learner is a %v", part)
	}
	for range 2 {
		c.atLeader(func(s api.ClusterClient) error {
			_, err := s.Promote(t.Context(), &api.PromoteRequest{Id: 4})
			return err
		})
	}
	if part := c.members()[4]; part != api.Member_VOTER {
		t.Errorf("the promoted server is a %v", part)
	}
	old := c.Leader()
	for range 2 {
		c.atLeader(func(s api.ClusterClient) error {
			_, err := s.Remove(t.Context(), &api.RemoveRequest{Id: uint32(old)})
			return err
		})
	}
	if members := c.members(); len(members) != 3 || members[uint32(old)] != api.Member_NONE {
		t.Errorf("without server %d there are %v", old, members)
	}
}

func TestAMemberBeyondTheMaximumIsRefused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	for id := uint32(4); id <= raft.MaxMembers+1; id++ {
		c.atLeader(func(s api.ClusterClient) error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, err := s.Add(ctx, &api.AddRequest{Id: id, Incarnation: 1, Address: "127.0.0.1:1"})
			if id > raft.MaxMembers && reasonIn(err) == "TOO_MANY_MEMBERS" {
				return nil
			}
			return err
		})
	}
	if members := c.members(); len(members) != raft.MaxMembers {
		t.Errorf("there are %d members", len(members))
	}
}

func TestAServerThatHasLostItsDiskJoinsAgainWithTheSameID(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	lost := c.Follower()
	c.Kill(lost)
	if _, err := c.newServer(lost).Join(t.Context(), &api.JoinRequest{Through: c.Services[c.Leader()].Address(), Id: uint32(lost)}); err != nil {
		t.Fatal(err)
	}
	if members := c.members(); len(members) != 3 || members[uint32(lost)] != api.Member_VOTER {
		t.Errorf("after server %d has come again there are %v", lost, members)
	}
}

// reasonIn returns the reason of an error, or nothing.
func reasonIn(err error) string {
	reason, _ := errorinfo.Reason(err)
	return reason
}

func TestASnapshotIsStoredWhenItsRequestIsAnswered(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	leader := c.Dial(c.Leader())
	if _, err := api.NewKeyValueClient(leader).Put(t.Context(), &api.PutRequest{Key: "key"}); err != nil {
		t.Fatal(err)
	}
	first, err := api.NewClusterClient(leader).Snapshot(t.Context(), &api.SnapshotRequest{})
	if err != nil || first.GetIndex() == 0 {
		t.Fatal(first, err)
	}
	again, err := api.NewClusterClient(leader).Snapshot(t.Context(), &api.SnapshotRequest{})
	if err != nil || again.GetIndex() < first.GetIndex() {
		t.Errorf("index %d after %d, %v", again.GetIndex(), first.GetIndex(), err)
	}
}

func TestConcurrentSnapshotRequestsAllSucceed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	leader := c.Dial(c.Leader())
	var tasks sync.WaitGroup
	for i := range 8 {
		tasks.Go(func() {
			put, err := api.NewKeyValueClient(leader).Put(t.Context(), &api.PutRequest{Key: fmt.Sprint(i)})
			if err != nil {
				t.Error(err)
				return
			}
			snapshot, err := api.NewClusterClient(leader).Snapshot(t.Context(), &api.SnapshotRequest{})
			if err != nil || snapshot.GetIndex() < put.GetRevision() {
				t.Errorf("index %d for what was put at %d, %v", snapshot.GetIndex(), put.GetRevision(), err)
			}
		})
	}
	tasks.Wait()
}

func TestAServerIsHealthyWhileItHasALeader(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	c.Leader()
	survivor := c.Follower()
	health := grpc_health_v1.NewHealthClient(c.Dial(survivor))
	awaitHealth := func(want grpc_health_v1.HealthCheckResponse_ServingStatus) {
		t.Helper()
		c.Until(want.String(), func() bool {
			answer, err := health.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{})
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
	if code, answer := curl(t, "GET", "http://"+c.Services[survivor].Address()+"/health", ""); code != 503 {
		t.Errorf("over HTTP it is %d %s", code, answer)
	}
}

func TestAWatchEndsAtAServerWithoutALeader(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	c.Leader()
	survivor := c.Follower()
	watch, err := api.NewKeyValueClient(c.Dial(survivor)).Watch(t.Context(), &api.WatchRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := watch.Recv(); err != nil { // it has begun
		t.Fatal(err)
	}
	for id := range c.Services {
		if id != survivor {
			c.Kill(id)
		}
	}
	if _, err := watch.Recv(); reasonIn(err) != "NO_LEADER" {
		t.Errorf("it ended with %v", err)
	}
}
