package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestNoServerJoinsAnotherClusterThanThatOfTheContext(t *testing.T) {
	known := &clusterContext{contexts.Context{Name: "prod", Cluster: 9, Servers: []string{newUser(t).serveScripted(&scriptedLeader{})}}}
	c, err := client.New(&client.Config{Servers: known.Servers})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := leaderToJoin(t.Context(), c, known, serverAddress{id: 4}, false); err == nil || !strings.Contains(err.Error(), "prod is for cluster "+clusterName(9)) {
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
		if got := errors.As(joinError("a:1", refusal.Err()), new(partialError)); got != want {
			t.Errorf("%s: partly done is %t", reason, got)
		}
	}
}

func TestAServerIsAddedOnlyToTheClusterThatWasChecked(t *testing.T) {
	t.Parallel()
	u, joining := newUser(t), &joiningServer{}
	servers, _ := u.serveFixed(1)
	u.mustRun("context add one " + servers[0])
	u.mustRun("cluster add 2=" + u.serveScripted(joining))
	if got := joining.cluster.Load(); got != 7 {
		t.Errorf("the request was for cluster %d", got)
	}
}

// A removingServer notes the incarnation that it is asked to remove. Another member gets the ID at once.
type removingServer struct {
	fixedServer
	incarnation atomic.Uint32
}

func (r *removingServer) Remove(_ context.Context, request *api.RemoveRequest) (*api.RemoveResponse, error) {
	r.incarnation.Store(request.GetIncarnation())
	later := proto.CloneOf(r.status.Load())
	later.Members[1].Incarnation++
	r.status.Store(later)
	return &api.RemoveResponse{}, nil
}

func TestARemovalIsOnlyForTheIncarnationThatWasSeen(t *testing.T) {
	t.Parallel()
	u, leader := newUser(t), &removingServer{}
	address := u.serveScripted(leader)
	leader.status.Store(&api.StatusResponse{
		Cluster: 7, Id: 1, Role: "leader", Leader: 1, Settled: true, Members: []*api.Member{{Id: 1, ClientAddress: address}, {Id: 2, Incarnation: 9}},
	})
	u.mustRun("context add one " + address)
	if code, printed, _ := u.run("cluster remove 2"); code != exitOK || !strings.Contains(printed, "keep its directory; the members are now 1, 2") {
		t.Errorf("exit code %d, %s", code, printed)
	}
	if got := leader.incarnation.Load(); got != 9 {
		t.Errorf("the request was for incarnation %d", got)
	}
}

// A reassignedServer belongs to another cluster from its second connection on.
type reassignedServer struct {
	fixedServer
	first atomic.Pointer[string]
}

func (r *reassignedServer) Status(ctx context.Context, _ *api.StatusRequest) (*api.StatusResponse, error) {
	caller, _ := peer.FromContext(ctx)
	r.first.CompareAndSwap(nil, new(caller.Addr.String()))
	answer := proto.CloneOf(r.status.Load())
	if *r.first.Load() != caller.Addr.String() {
		answer.Cluster, answer.Restoring = 8, true // so that the server ends in any case
	}
	return answer, nil
}

func TestAServerThatJoinsByItselfJoinsOnlyTheClusterThatItHasChecked(t *testing.T) {
	t.Parallel()
	u, leader := newUser(t), &reassignedServer{}
	address := u.serveScripted(leader)
	leader.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Role: "leader", Leader: 1, Settled: true, Members: []*api.Member{{Id: 1, ClientAddress: address}}})
	code, _, said := u.run("serve --id 2 --join " + address + " --directory " + u.disk(2) + " --address " + localAddress(u.port+102) + " --peer-address " + localAddress(u.port+2))
	if code != exitFailed || !strings.Contains(said, "now belongs to cluster 0000000000000008") {
		t.Errorf("exit code %d, %s", code, said)
	}
}
