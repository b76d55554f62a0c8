package service

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// bootstrapRequest returns the request for server 1 of a cluster of a size, without addresses.
func bootstrapRequest(cluster uint64, size uint32, backup *api.BackupSummary) *api.BootstrapRequest {
	r := &api.BootstrapRequest{Cluster: cluster, Id: 1, Restore: backup}
	for id := uint32(1); id <= size; id++ {
		r.Members = append(r.Members, &api.Member{Id: id, Incarnation: 100 + id})
	}
	return r
}

// bootstrapAt bootstraps one server of cluster 7, which has a size.
func bootstrapAt(c *VirtualCluster, id raft.ID, size uint32, backup *api.BackupSummary) {
	c.Helper()
	r := bootstrapRequest(memcluster.ID, size, backup)
	r.Id = uint32(id)
	mustSucceed(c, errOf(clusterServerOf(c, id).Bootstrap(c.Ctx, r)))
}

func TestABootstrapIsCheckedAndMayBeRepeated(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		largest := bootstrapRequest(7, raft.MaxMembers, &api.BackupSummary{Digest: make([]byte, 64)})
		for _, step := range []struct {
			request         *api.BootstrapRequest
			reason, message string
		}{
			{bootstrapRequest(0, 1, nil), protocol.BadRequest, "a random number that is not 0"},
			{bootstrapRequest(7, raft.MaxMembers+1, nil), protocol.BadRequest, "1 to 16 members"},
			{bootstrapRequest(7, 0, nil), protocol.BadMembers, "server 1 is not among the members"},
			{bootstrapRequest(7, 1, &api.BackupSummary{Digest: make([]byte, 65)}), protocol.BadRequest, "at most 64 bytes"},
			{largest, "", ""},
			{largest, "", ""},
			{bootstrapRequest(8, 1, nil), protocol.OtherCluster, ""},
		} {
			expectOutcome(c, errOf(clusterServerOf(c, 1).Bootstrap(c.Ctx, step.request)), step.reason, step.message)
		}
		if s := c.Status(1); s.Identity != (raft.Identity{Cluster: 7, Self: raft.Member{ID: 1, Incarnation: 101}}) || len(s.Members) != raft.MaxMembers {
			c.Errorf("the status is %+v", s)
		}
	})
}

func TestABootstrapStoresTheAddressesOfOthersUntilThereIsALeader(t *testing.T) {
	WithServices(t, 3, shortLog, func(c *VirtualCluster) {
		c.Start(1, 2)
		bootstrap := func(cluster uint64, port string) error {
			r := bootstrapRequest(cluster, 3, nil)
			r.Members[0].Address, r.Members[2].Address, r.Members[2].ClientAddress = memhosts.PeerAddress(1), memhosts.Host(3)+port, memhosts.Address(3)
			return errOf(clusterServerOf(c, 1).Bootstrap(c.Ctx, r))
		}
		mustSucceed(c, bootstrap(7, ":1"))
		expectOutcome(c, bootstrap(8, ":2"), protocol.OtherCluster, "")
		bootstrapAt(c, 2, 3, nil)
		mustSucceed(c, c.Services[1].Ready(c.Ctx))
		mustSucceed(c, bootstrap(7, ":3"))
		expectDataFile(c, "founders.json", `{"3":{"peers":"192.0.2.3:1","clients":"192.0.2.3:7400"}}`)
		expectDataFile(c, datadir.Restore, "")
	})
}

func TestTheWaitForAFirstLeaderBeginsWithTheBootstrap(t *testing.T) {
	WithServices(t, 2, shortLog, func(c *VirtualCluster) {
		c.Start(1)
		time.Sleep(2 * leaderSilenceMax)
		bootstrapAt(c, 1, 2, nil)
		begun := time.Now()
		if code, body := serveHTTP(c.T, c.Services[1], http.MethodPut, "/v1/keys/k", ""); time.Since(begun) < leaderSilenceMax {
			c.Errorf("after only %v: %d %s", time.Since(begun), code, body)
		}
	})
}

func TestOfTwoConcurrentBootstrapsTheSuccessfulOneNamesTheBackup(t *testing.T) {
	t.Parallel()
	s, second := startEmptyService(t), make(chan error, 1)
	overtake := sync.OnceFunc(func() {
		_, _ = s.Server().Status(t.Context()) // now the first request has found the server empty
		sendSecond := func() {
			second <- errOf(s.cluster.Bootstrap(t.Context(), bootstrapRequest(8, 1, &api.BackupSummary{Items: 1})))
		}
		if !s.cluster.bootstrapping.TryLock() {
			go sendSecond() // it waits for the first one, as it should
			return
		}
		s.cluster.bootstrapping.Unlock()
		sendSecond() // nothing keeps it from overtaking
	})
	first := errOf(s.cluster.Bootstrap(waitHookContext{t.Context(), overtake}, bootstrapRequest(7, 1, &api.BackupSummary{Items: 1})))
	expectOutcome(t, <-second, protocol.OtherCluster, "")
	if own, err := s.cluster.Status(t.Context(), nil); first != nil || !own.GetRestoring() {
		t.Errorf("the first ended with %v, and the status is %v, %v", first, own, err)
	}
}

func TestAnEmptyServerStaysEmptyIfItCantJoin(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		member, through := newScriptedMember(c, 2, nil), memhosts.Address(2)
		for _, step := range []struct {
			id              uint32
			through         string
			script          memberScript
			reason, message string
		}{
			{0, through, answeringStatus(statusOfMember(2, 2)), protocol.BadRequest, "an ID other than 0"},
			{1, "%zz", nil, protocol.BadRequest, "%zz"},
			{1, through, failingWith(refuse(protocol.Stopped, "gone")), protocol.Stopped, "gone"},
			{1, through, answeringStatus(&api.StatusResponse{}), protocol.NoCluster, through + " belongs to no cluster yet"},
			{1, through, answeringStatus(&api.StatusResponse{Cluster: 7, Program: true}), protocol.WrongMachine, ""},
			{1, through, answeringStatus(&api.StatusResponse{Cluster: 7, Restoring: true}), protocol.Restoring, "add servers when that has ended"},
		} {
			member.setScript(step.script)
			expectOutcome(c, errOf(clusterServerOf(c, 1).Join(c.Ctx, &api.JoinRequest{Id: step.id, Through: step.through})), step.reason, step.message)
		}
		if requests, sent := member.received(); c.Status(1).Identity.Cluster != 0 || requests["Add"] != 0 || sent["Status"][protocol.ClusterMetadata] != nil {
			c.Errorf("the server is %+v, and has sent %v with %v", c.Status(1).Identity, requests, sent)
		}
		stopServer(c, 1)
		expectOutcome(c, errOf(clusterServerOf(c, 1).Join(c.Ctx, &api.JoinRequest{})), protocol.Stopped, "")
	})
}

func TestAJoinFollowsTheLeaderAndKeepsItsIdentityWhenRepeated(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		through, added := memhosts.Address(2), &api.AddRequest{}
		redirect := refuse(protocol.NotLeader, "server 3 leads", protocol.LeaderAddress, memhosts.Address(3))
		follower := newScriptedMember(c, 2, answeringStatus(statusOfMember(2, 3), status.Error(codes.Unavailable, "lost"), redirect))
		newScriptedMember(c, 3, func(_ context.Context, _ string, request proto.Message) (proto.Message, error) {
			return &api.AddResponse{}, proto.Unmarshal(request.ProtoReflect().GetUnknown(), added)
		})
		join := func(id uint32, through string) (*api.JoinResponse, error) {
			return clusterServerOf(c, 1).Join(withTimeout(c, 10*shortRetryDelay+shortRetryDelay/2), &api.JoinRequest{Id: id, Through: through})
		}
		for _, id := range []uint32{5, 5, 0} {
			joined, err := join(id, through)
			want := &api.AddRequest{Id: 5, Incarnation: c.Status(1).Identity.Self.Incarnation, Address: memhosts.PeerAddress(1), ClientAddress: memhosts.Address(1), Voter: true}
			if joined.GetCluster() != 7 || joined.GetIncarnation() != want.GetIncarnation() || !proto.Equal(added, want) {
				c.Errorf("as server %d: %v, %v after the request %v", id, joined, err, added)
			}
		}
		expectOutcome(c, errOf(join(6, through)), protocol.OtherCluster, "already server 5 of cluster 0000000000000007")
		expectOutcome(c, errOf(join(5, "%zz")), protocol.BadRequest, "%zz")
		for reason, lasts := range map[string]time.Duration{protocol.BadMembers: 0, protocol.ChangePending: 10*shortRetryDelay + shortRetryDelay/2} {
			follower.setScript(failingWith(refuse(reason, "not now")))
			expectDuration(c, lasts, func() { expectOutcome(c, errOf(join(5, through)), reason, "not now") })
		}
	})
}

func TestABootstrapThatCantStoreAnAddressLeavesTheServerEmpty(t *testing.T) {
	t.Parallel()
	s, r := startEmptyService(t), bootstrapRequest(7, 2, nil)
	r.Members[1].Address = "no port" // nothing can be dialled
	if err := os.MkdirAll(filepath.Join(s.cluster.config.Server.Directory, "founders.json", "obstacle"), 0o700); err != nil {
		t.Fatal(err)
	}
	_, refusal := s.cluster.Bootstrap(t.Context(), r)
	if own, err := s.Server().Status(t.Context()); refusal == nil || err != nil || own.Identity.Cluster != 0 {
		t.Errorf("got %v, and cluster %d (%v), want an error and no cluster", refusal, own.Identity.Cluster, err)
	}
}

func TestAJoinHasBegunIfAnEarlierAttemptMayHaveAddedTheServer(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		member := newScriptedMember(c, 2, nil)
		for _, first := range []error{status.Error(codes.Unavailable, "lost"), markBegun(refuse(protocol.NoLeader, "deposed"))} {
			member.setScript(answeringStatus(statusOfMember(2, 2), first, refuse(protocol.BadMembers, "refused")))
			_, err := clusterServerOf(c, 1).Join(c.Ctx, &api.JoinRequest{Id: 5, Through: memhosts.Address(2)})
			if reason, details := errorinfo.Reason(err); reason != protocol.BadMembers || details[protocol.Begun] == "" {
				c.Errorf("after %v it ends with %v", first, err)
			}
		}
	})
}

func TestAMemberDoesNotAskAnotherClusterToAddIt(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		newScriptedMember(c, 2, answeringStatus(statusOfMember(2, 2))) // it adds any server, as 0.6.0 does
		join := func(cluster uint64) error {
			return errOf(clusterServerOf(c, 1).Join(c.Ctx, &api.JoinRequest{Id: 5, Through: memhosts.Address(2), Learner: true, Cluster: cluster}))
		}
		mustSucceed(c, join(7))
		expectOutcome(c, join(8), protocol.WrongCluster, "belongs to cluster 0000000000000007")
		mustSucceed(c, join(7))
	})
}

func TestAServerStaysEmptyIfItsClusterHasJustLostTheMajority(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		leader, follower := c.Leader(), c.Follower()
		c.Start(3)
		c.Kill(follower)
		wanted := &api.JoinRequest{Id: 3, Through: memhosts.Address(leader)}
		_, err := clusterServerOf(c, 3).Join(withTimeout(c, 5*time.Second), wanted)
		if got := c.Status(3).Identity; err == nil || got.Cluster != 0 {
			c.Errorf("got the identity %v and %v, want none and an error", got, err)
		}
	})
}
