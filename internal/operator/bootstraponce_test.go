package operator

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/scripted"
)

// A lateServer is empty, and calls a function before it answers.
type lateServer struct {
	api.UnimplementedClusterServer
	meanwhile func()
}

func (l *lateServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	l.meanwhile()
	return &api.StatusResponse{}, nil
}

func TestARepeatedBootstrapSeesAnElectionWhileItWaitedForAnEmptyServer(t *testing.T) {
	t.Parallel()
	member := &scripted.Fixed{}
	member.Answer.Store(&api.StatusResponse{Cluster: 7})
	wiped := &lateServer{meanwhile: func() { member.Answer.Store(&api.StatusResponse{Cluster: 7, Term: 1}) }}
	servers := []Server{{ID: 1, Address: scripted.Serve(t, member)}, {ID: 2, Address: scripted.Serve(t, wiped)}}
	c, err := client.New(&client.Config{Servers: []string{servers[0].Address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if now, err := CurrentStatuses(t.Context(), c, servers); err != nil || now[0].GetTerm() != 1 {
		t.Errorf("got %v, %v", now, err)
	}
}

func TestABootstrapContinuesOneThatTheFirstReleaseHasBegun(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	begun := randomPlan(rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, "x", ids)))), ids)
	now := []*api.StatusResponse{{Cluster: begun.Cluster, Id: 1, Incarnation: begun.Members[0].Incarnation}, {}, {}}
	if plan, other, err := namedPlan("x", ids, now); err != nil || !reflect.DeepEqual(plan, begun) {
		t.Errorf("got %v, %d, %v", plan, other, err)
	}
}
