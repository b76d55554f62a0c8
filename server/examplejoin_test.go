package server_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A joinAPI is what the members offer to a new server, over the application's own HTTP or gRPC API.
type joinAPI interface {
	ClusterID(ctx context.Context) (uint64, error)
	AddVoter(ctx context.Context, member raft.Member, address string) error
}

// A joinHandler answers those two requests. Only the leader can add a voter, so redirect a request that fails with
// server.ErrNotLeader.
type joinHandler struct{ *server.Server }

func (h joinHandler) ClusterID(ctx context.Context) (uint64, error) {
	status, err := h.Status(ctx)
	return status.Identity.Cluster, err
}

// join makes a server a voter of an existing cluster. After an error or a crash, call join again.
func join(ctx context.Context, s *server.Server, id raft.ID, members joinAPI) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	identity := status.Identity
	if identity.Cluster == 0 { // The data directory is empty.
		identity.Self = raft.Member{ID: id, Incarnation: rand.Uint32()}
		identity.Cluster, err = members.ClusterID(ctx)
		if err != nil {
			return err
		}
		if err := s.Join(ctx, &identity); err != nil {
			return err
		}
	}
	return members.AddVoter(ctx, identity.Self, s.Address())
}

// A second server joins a cluster, and receives its state.
func ExampleServer_Join() {
	ctx := context.Background()
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	start := func(machine *counter) (s *server.Server, stop func()) {
		directory, err := os.MkdirTemp("", "driftless")
		must(err)
		s, err = server.New(&server.Config{Directory: directory}, machine)
		must(err)
		return s, func() {
			must(s.Close(ctx))
			must(os.RemoveAll(directory))
		}
	}

	first, stopFirst := start(new(counter))
	defer stopFirst()
	self := raft.Member{ID: 1, Incarnation: rand.Uint32()}
	initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 0b1}
	must(first.Bootstrap(ctx, &raft.Identity{Cluster: rand.Uint64(), Self: self}, &initial))
	_, err := first.Applied(ctx, 0) // The first entry is that of the first leader.
	must(err)
	_, err = first.Propose(ctx, []byte("add"))
	must(err)

	replica := new(counter)
	second, stopSecond := start(replica)
	defer stopSecond()
	must(join(ctx, second, 2, joinHandler{first}))

	must(second.Read(ctx, raft.Linearizable, func() { fmt.Println("the new server has", replica.value) }))
	// Output: the new server has 1
}
