package local

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/ops/formation"
)

func TestUpContinuesAnInterruptedJoin(t *testing.T) {
	t.Parallel()
	joining, c := &scripted.Joining{}, &Cluster{Record: localstate.Record{Plan: formation.NewPlan(1, 2), Bootstrapped: []uint32{1, 2}}}
	nodes := []localNode{{id: 1}, {id: 2, clients: scripted.Serve(t, joining)}}
	asking, err := client.New(&client.Config{Servers: []string{nodes[1].clients}})
	if err != nil {
		t.Fatal(err)
	}
	defer asking.Close()
	if err := c.bootstrapOrJoin(t.Context(), asking, nodes[1], nodes, func(string) {}); err != nil || !joining.Joined.Load() {
		t.Errorf("node 2 was not asked to join: %v", err)
	}
}

// An emptyServer notes a bootstrap or a join.
type emptyServer struct {
	scripted.Restarted
	joined atomic.Bool
}

func (e *emptyServer) Join(context.Context, *api.JoinRequest) (*api.JoinResponse, error) {
	e.joined.Store(true)
	return &api.JoinResponse{}, nil
}

func TestUpBootstrapsANodeOfAnInterruptedStartOnlyIfThereWasNoElection(t *testing.T) {
	t.Parallel()
	for term := range uint64(2) {
		member, empty := &scripted.Fixed{}, &emptyServer{}
		member.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Term: term})
		empty.Statuses.Store(1)                                                                         // it has restarted already
		c := &Cluster{Directory: t.TempDir(), Record: localstate.Record{Plan: formation.NewPlan(1, 2)}} // as it was read: 'up' was killed before its record
		nodes := []localNode{{id: 1, clients: scripted.Serve(t, member)}, {id: 2, clients: scripted.Serve(t, empty)}}
		err := c.bootstrapOrJoin(t.Context(), scripted.ClientOf(t, nodes[1].clients), nodes[1], nodes, func(string) {})
		if err != nil || empty.joined.Load() != (term > 0) || (empty.Wanted.Load() == 42) != (term == 0) || !slices.Contains(c.Bootstrapped, 2) {
			t.Errorf("in term %d: %v; joined: %t, bootstrapped: process %d", term, err, empty.joined.Load(), empty.Wanted.Load())
		}
	}
}
