package main

import (
	"cmp"
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestAServerIsAddedOnlyToTheClusterThatWasChecked(t *testing.T) {
	t.Parallel()
	u, joining := newUser(t), &scripted.Joining{}
	servers, _ := scripted.ServeFixed(t, 1)
	u.mustRun("context add one " + servers[0])
	u.mustRun("cluster add 2=" + scripted.Serve(t, joining))
	if got := joining.Cluster.Load(); got != 7 {
		t.Errorf("the request was for cluster %d", got)
	}
}

// A removingServer notes the incarnation that it is asked to remove. Another member gets the ID at once.
type removingServer struct {
	scripted.Fixed
	incarnation atomic.Uint32
}

func (r *removingServer) Remove(_ context.Context, request *api.RemoveRequest) (*api.RemoveResponse, error) {
	r.incarnation.Store(request.GetIncarnation())
	later := proto.CloneOf(r.Answer.Load())
	later.Members[1].Incarnation++
	r.Answer.Store(later)
	return &api.RemoveResponse{}, nil
}

func TestARemovalIsOnlyForTheIncarnationThatWasSeen(t *testing.T) {
	t.Parallel()
	u, leader := newUser(t), &removingServer{}
	address := scripted.Serve(t, leader)
	leader.Answer.Store(&api.StatusResponse{
		Cluster: 7, Id: 1, Role: "leader", Leader: 1, Settled: true, Members: []*api.Member{{Id: 1, ClientAddress: address}, {Id: 2, Incarnation: 9}},
	})
	u.mustRun("context add one " + address)
	if code, printed, _ := u.run("cluster remove 2"); code != cli.ExitOK || !strings.Contains(printed, "keep its directory; the members are now 1, 2") {
		t.Errorf("exit code %d, %s", code, printed)
	}
	if got := leader.incarnation.Load(); got != 9 {
		t.Errorf("the request was for incarnation %d", got)
	}
}

// A refusingLeader hands over to server 2, which then refuses the removal.
type refusingLeader struct{ scripted.Fixed }

func (r *refusingLeader) Remove(context.Context, *api.RemoveRequest) (*api.RemoveResponse, error) {
	later := proto.CloneOf(r.Answer.Load())
	later.Id, later.Leader = 2, 2
	r.Answer.Store(later)
	refusal, err := status.New(codes.FailedPrecondition, "nothing was changed").WithDetails(
		&errdetails.ErrorInfo{Reason: protocol.NoQuorum, Domain: protocol.ErrorDomain})
	return nil, cmp.Or(err, refusal.Err())
}

func TestARefusedRemovalOfTheLeaderSaysThatTheLeadershipHasMoved(t *testing.T) {
	t.Parallel()
	u, leader := newUser(t), &refusingLeader{}
	address := scripted.Serve(t, leader)
	leader.Answer.Store(&api.StatusResponse{
		Cluster: 7, Id: 1, Role: "leader", Leader: 1, Settled: true, Members: []*api.Member{{Id: 1, ClientAddress: address}, {Id: 2}},
	})
	u.mustRun("context add one " + address)
	const want = "moved from server 1 to server 2"
	if code, _, said := u.run("cluster remove 1"); code == cli.ExitOK || !strings.Contains(said, want) {
		t.Errorf("got exit code %d and %q, want a failure and %q", code, said, want)
	}
}

// A reassignedServer belongs to another cluster from its second connection on.
type reassignedServer struct {
	scripted.Fixed
	first atomic.Pointer[string]
}

func (r *reassignedServer) Status(ctx context.Context, _ *api.StatusRequest) (*api.StatusResponse, error) {
	caller, _ := peer.FromContext(ctx)
	r.first.CompareAndSwap(nil, new(caller.Addr.String()))
	answer := proto.CloneOf(r.Answer.Load())
	if *r.first.Load() != caller.Addr.String() {
		answer.Cluster, answer.Restoring = 8, true // so that the server ends in any case
	}
	return answer, nil
}

func TestAServerThatJoinsByItselfJoinsOnlyTheClusterThatItHasChecked(t *testing.T) {
	t.Parallel()
	u, leader := newUser(t), &reassignedServer{}
	address := scripted.Serve(t, leader)
	leader.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Role: "leader", Leader: 1, Settled: true, Members: []*api.Member{{Id: 1, ClientAddress: address}}})
	code, _, said := u.run("serve --id 2 --join " + address + " --directory " + u.disk(2) + " --address " + addressOf(u.port+102) + " --peer-address " + addressOf(u.port+2))
	if code != cli.ExitFailed || !strings.Contains(said, "now belongs to cluster 0000000000000008") {
		t.Errorf("exit code %d, %s", code, said)
	}
}
