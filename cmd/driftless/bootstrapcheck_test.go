package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/slow"
)

// clientOf returns a client of a server of [user.servers].
func (u *user) clientOf(place string) *client.Client {
	u.Helper()
	c, err := client.New(&client.Config{Servers: []string{address(place)}})
	if err != nil {
		u.Fatal(err)
	}
	u.Cleanup(func() { _ = c.Close() })
	return c
}

// restartEmpty starts a stopped server again without its disk, and waits until its peers have dialled it.
func (u *user) restartEmpty(id int) {
	u.Helper()
	if err := os.RemoveAll(u.disk(id)); err != nil {
		u.Fatal(err)
	}
	places, _ := u.servers(id, 1)
	c := u.clientOf(places[0])
	u.until("the empty server is dialled", func() bool {
		now, _ := statusAt(u.Context(), c.At, address(places[0]))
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
		u.expect(line, exitRefused, "cluster replace 2=")
	}
	ends[2]() // it may only be rebooting
	u.expect("cluster restore "+backup+" "+places[1], exitRefused, "stop its server at "+address(places[0]))

	u.restartEmpty(3) // now the old cluster is lost
	u.mustRun("cluster restore " + backup + " " + places[1] + " " + places[2])
}

func TestABootScriptWaitsUntilPeersCanHaveDialled(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 3) // they may be a minority of seven
	c := u.clientOf(places[0])
	script := &targetCluster{servers: []serverAddress{{1, address(places[0])}, {2, address(places[1])}, {3, address(places[2])}}}
	script.Context = t.Name() // there is no such context
	if _, err := script.checkNotMembers(t.Context(), c, script.servers); err != nil {
		t.Fatal(err)
	}
	if now, err := awaitStatus(t.Context(), c, address(places[0])); err != nil || now.GetJustStarted() {
		t.Errorf("%v: %v", err, now)
	}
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

// A wipedMember is empty, and is dialled by its cluster. It fails one request for its status.
type wipedMember struct {
	api.UnimplementedClusterServer
	dialer       string
	untilFailure atomic.Int32
}

func (w *wipedMember) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	if w.untilFailure.Add(-1) == 0 {
		return nil, status.Error(codes.Unavailable, "it restarts")
	}
	return &api.StatusResponse{Address: "two", DialledBy: []string{w.dialer}}, nil
}

func TestAMemberThatMissesOneRequestIsNotTakenForANewServer(t *testing.T) {
	t.Parallel()
	u, peer := newUser(t), &fixedServer{}
	peer.status.Store(&api.StatusResponse{Cluster: 7, Members: []*api.Member{{Id: 1, Address: "one"}, {Id: 2, Address: "two"}, {Id: 3, Address: "three"}}})
	wiped := &wipedMember{dialer: u.serveScripted(peer)}
	at := u.serveScripted(wiped)
	script := &targetCluster{Context: t.Name(), servers: []serverAddress{{2, at}}}
	for request := range int32(3) {
		wiped.untilFailure.Store(request)
		if _, err := script.checkNotMembers(t.Context(), u.clientOf("2="+at), script.servers); err == nil {
			t.Errorf("a second cluster is created if request %d fails", request)
		}
	}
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
	u, peer := newUser(t), &fixedServer{}
	peer.status.Store(&api.StatusResponse{Cluster: 7, Members: []*api.Member{{Id: 1, Address: "one"}, {Id: 2, Address: "two"}, {Id: 3, Address: "three"}}})
	wiped := &rebootedServer{dialer: u.serveScripted(peer)}
	at := u.serveScripted(wiped)
	u.mustRun("context add one " + u.serveScripted(&restartedServer{}))
	for statuses := int32(1); statuses < 4; statuses++ {
		wiped.untilRestart.Store(statuses)
		if code, _, said := u.run("cluster bootstrap 2=" + at); wiped.bootstrapped.Swap(false) || code == 0 {
			t.Errorf("a restart after %d statuses: exit code %d, %s", statuses, code, said)
		}
	}
}

func TestABootScriptDoesNotCountTheTimeInWhichItWasFrozenAsWaitingForPeers(t *testing.T) {
	woken, starting := time.Now(), []*api.StatusResponse{{}, {JustStarted: true}}
	wait := dialWait{begun: woken.Add(-time.Minute), rounds: 1}
	if wait.isOver(woken, starting, nil) {
		t.Error("a cluster is created on a server that has not listened for its peers yet")
	}
	if !wait.isOver(woken, starting[:1], nil) || !wait.isOver(woken, starting, errors.New("dialled")) {
		t.Error("it still waits although the servers have listened, or are still dialled")
	}
	if wait.rounds = 100; !wait.isOver(woken, starting, nil) {
		t.Error("the wait for a server with a long election timeout has no limit")
	}
}

func TestAnEmptyServerAtTheAddressOfADialerDoesNotProveThatItsClusterIsLost(t *testing.T) {
	t.Parallel()
	u, wiped := newUser(t), &fixedServer{}
	at := u.serveScripted(wiped)
	own := &api.StatusResponse{DialledBy: []string{at}} // each machine has the same loopback address for its clients
	wiped.status.Store(own)
	if _, err := checkNotDialled(t.Context(), u.clientOf("1="+at), []string{at}, []*api.StatusResponse{own}); err == nil {
		t.Error("a cluster would be created")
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
	at := u.serveScripted(server)
	u.mustRun("context add one " + at)
	server.startingFor.Store(int32(3 * time.Second / dialWaitPause))
	u.mustRun("cluster bootstrap --timeout 2s 1=" + at)
}
