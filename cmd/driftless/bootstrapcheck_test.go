package main

import (
	"context"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// restartEmpty starts a stopped server again without its disk, and waits until its peers have dialled it.
func (u *user) restartEmpty(id int) {
	u.Helper()
	if err := os.RemoveAll(u.disk(id)); err != nil {
		u.Fatal(err)
	}
	places, _ := u.servers(id, 1)
	c := scripted.ClientOf(u.T, address(places[0]))
	u.until("the empty server is dialled", func() bool {
		now, _ := operator.StatusAt(u.Context(), c.At, address(places[0]))
		return len(now.GetDialledBy()) > 0
	})
}

func TestNoClusterIsCreatedOnAMemberWhileItsClusterMayHaveAQuorum(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add one " + address(places[1])) // it will know nothing of the cluster
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.awaitVoters(3)
	backup := u.backupOf("a")
	ends[1]()
	u.restartEmpty(2)

	byName := strings.Replace(places[1], "127.0.0.1", "localhost", 1)
	for _, line := range []string{"cluster bootstrap " + places[1], "cluster bootstrap --once x " + places[1], "cluster restore " + backup + " " + byName} {
		u.expect(line, cli.ExitRefused, "cluster replace 2=")
	}
	ends[2]() // it may only be rebooting
	u.expect("cluster restore "+backup+" "+places[1], cli.ExitRefused, "stop its server at "+address(places[0]))

	u.restartEmpty(3) // now the old cluster is lost
	u.mustRun("cluster restore " + backup + " " + places[1] + " " + places[2])
}

func TestAClusterIsCreatedOnAMemberOnceItsPeersAreStopped(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add one " + address(places[1]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	ends[1]()
	u.restartEmpty(2)
	ends[0]()
	ends[2]()
	u.mustRun("cluster bootstrap " + places[1])
}

// A rebootedServer is empty, and restarts after some statuses. Peers dial the new process once it has answered one.
type rebootedServer struct {
	api.UnimplementedClusterServer
	dialer       string
	untilRestart atomic.Int32
	bootstrapped atomic.Bool // the new process
}

func (r *rebootedServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	switch left := r.untilRestart.Add(-1); {
	case left >= 0:
		return &api.StatusResponse{Address: "two", Process: 1}, nil
	case left == -1:
		return &api.StatusResponse{Address: "two", Process: 2}, nil
	}
	return &api.StatusResponse{Address: "two", Process: 2, DialledBy: []string{r.dialer}}, nil
}

func (r *rebootedServer) Bootstrap(_ context.Context, request *api.BootstrapRequest) (*api.BootstrapResponse, error) {
	if request.GetProcess() == 1 {
		return nil, status.Error(codes.InvalidArgument, "this server has restarted")
	}
	r.bootstrapped.Store(true)
	return &api.BootstrapResponse{}, nil
}

func TestABootstrapThatStallsCreatesNoClusterOnAMemberThatHasLostItsDiskSince(t *testing.T) {
	t.Parallel()
	u, peer := newUser(t), &scripted.Fixed{}
	peer.Answer.Store(&api.StatusResponse{Cluster: 7, Members: []*api.Member{{Id: 1, Address: "one"}, {Id: 2, Address: "two"}, {Id: 3, Address: "three"}}})
	wiped := &rebootedServer{dialer: scripted.Serve(t, peer)}
	at := scripted.Serve(t, wiped)
	u.mustRun("context add one " + scripted.Serve(t, &scripted.Restarted{}))
	for statuses := int32(1); statuses < 4; statuses++ {
		wiped.untilRestart.Store(statuses)
		if code, _, said := u.run("cluster bootstrap 2=" + at); wiped.bootstrapped.Swap(false) || code == 0 {
			t.Errorf("a restart after %d statuses: exit code %d, %s", statuses, code, said)
		}
	}
}

// A startingServer is empty, and has just started for some statuses. Then it reports its dialers.
type startingServer struct {
	api.UnimplementedClusterServer
	startingFor  atomic.Int32
	dialers      []string
	bootstrapped atomic.Bool
}

func (s *startingServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	if s.startingFor.Add(-1) >= 0 {
		return &api.StatusResponse{JustStarted: true}, nil
	}
	return &api.StatusResponse{DialledBy: s.dialers}, nil
}

func (s *startingServer) Bootstrap(context.Context, *api.BootstrapRequest) (*api.BootstrapResponse, error) {
	s.bootstrapped.Store(true)
	return &api.BootstrapResponse{}, nil
}

func TestTheWaitForDialsDoesNotCountAgainstTheTimeoutOfABootstrap(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, server := newUser(t), &startingServer{}
	at := scripted.Serve(t, server)
	u.mustRun("context add one " + at)
	server.startingFor.Store(int32(3 * time.Second / formation.RoundPause))
	u.mustRun("cluster bootstrap --timeout 2s 1=" + at)
}
