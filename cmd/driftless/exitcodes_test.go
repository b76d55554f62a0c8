package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/contexts"
)

// A fixedServer answers with one status, and refuses all other requests.
type fixedServer struct {
	api.UnimplementedClusterServer
	status atomic.Pointer[api.StatusResponse]
}

func (f *fixedServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return f.status.Load(), nil
}

// serveFixed returns the address of the only member of a cluster, and a client of it.
func (u *user) serveFixed(leader uint32) ([]string, *client.Client) {
	u.Helper()
	server := &fixedServer{}
	servers := []string{u.serveScripted(server)}
	server.status.Store(&api.StatusResponse{
		Cluster: 7, Id: 1, Role: "follower", Leader: leader, Settled: true, Members: []*api.Member{{Id: 1, ClientAddress: servers[0]}},
	})
	c, err := client.New(&client.Config{Servers: servers})
	if err != nil {
		u.Fatal(err)
	}
	u.Cleanup(func() { _ = c.Close() })
	return servers, c
}

func TestRemovingTheMembersAboveAnIDWaitsForAChangeAndWarnsWithoutALeader(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	leaderless, c := u.serveFixed(0)
	u.mustRun("context add prod " + leaderless[0])
	if code, _, said := u.run("cluster remove --above 3"); code != exitOK || !strings.Contains(said, "may not know all") {
		t.Errorf("without a leader: exit code %d, %s", code, said)
	}

	ended, end := context.WithCancel(t.Context())
	end()
	known := &clusterContext{contexts.Context{Servers: leaderless}}
	if _, err := known.awaitSettled(ended, c, &clusterStatus{Cluster: clusterName(7), Leader: 1}); err == nil {
		t.Error("a change is under way, and the members count as certain")
	}

	settled, _ := u.serveFixed(1)
	u.mustRun("context add prod " + settled[0])
	u.mustRun("cluster remove --above 3")
}

func TestEmptyServersHaveNoMemberToRemoveAndTakeNoSnapshot(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	empty := &fixedServer{}
	empty.status.Store(&api.StatusResponse{})
	u.mustRun("context add prod " + u.serveScripted(empty))
	u.mustRun("cluster remove --above 3")
	u.expect("cluster snapshot", exitRefused, "no snapshot was taken")
}

func TestABenchThatFailsAndCannotRemoveItsKeysIsPartlyDone(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	servers, _ := u.serveFixed(1)
	u.mustRun("context add prod " + servers[0])
	u.expect("bench --clients 1 --reads 100", exitUnknown, "may be left")
}

func TestAFinalizationWhoseAnswerIsLostMayHaveHappened(t *testing.T) {
	t.Parallel()
	servers, c := newUser(t).serveFixed(1)
	for code, want := range map[codes.Code]bool{codes.Unavailable: true, codes.Internal: true, codes.FailedPrecondition: false} {
		err := finalizeAtLeader(t.Context(), c, servers, func(api.ClusterClient) error { return status.Error(code, "failed") })
		if errors.As(err, new(partialError)) != want {
			t.Errorf("%v: got %v", code, err)
		}
	}
}
