package operator

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clusterview"
	"github.com/driftless-raft/driftless/internal/scripted"
	"github.com/driftless-raft/driftless/internal/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/servicetest"
)

func TestABootScriptWaitsUntilPeersCanHaveDialled(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	empty := servicetest.Open(t, map[raft.ID]string{1: t.TempDir(), 2: t.TempDir(), 3: t.TempDir()}, nil, nil)
	var servers []Server // They may be a minority of seven.
	for id, one := range empty.Services {
		servers = append(servers, Server{uint32(id), one.Address()})
	}
	script := Session{Client: scripted.ClientOf(t, servers[0].Address)}
	if _, err := script.checkNotMembers(t.Context(), servers); err != nil {
		t.Fatal(err)
	}
	if now, err := clusterview.AwaitStatus(t.Context(), script.Client, servers[0].Address); err != nil || now.GetJustStarted() {
		t.Errorf("%v: %v", err, now)
	}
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
	peer := &scripted.Fixed{}
	peer.Answer.Store(&api.StatusResponse{Cluster: 7, Members: []*api.Member{{Id: 1, Address: "one"}, {Id: 2, Address: "two"}, {Id: 3, Address: "three"}}})
	wiped := &wipedMember{dialer: scripted.Serve(t, peer)}
	at := scripted.Serve(t, wiped)
	script := &Session{Client: scripted.ClientOf(t, at)}
	for request := range int32(3) {
		wiped.untilFailure.Store(request)
		if _, err := script.checkNotMembers(t.Context(), []Server{{2, at}}); err == nil {
			t.Errorf("a second cluster is created if request %d fails", request)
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
	wiped := &scripted.Fixed{}
	at := scripted.Serve(t, wiped)
	own := &api.StatusResponse{DialledBy: []string{at}} // each machine has the same loopback address for its clients
	wiped.Answer.Store(own)
	if _, err := checkNotDialled(t.Context(), scripted.ClientOf(t, at), []string{at}, []*api.StatusResponse{own}); err == nil {
		t.Error("a cluster would be created")
	}
}
