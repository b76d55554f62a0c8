package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A node is one server of the examples, with its state machine.
type node struct {
	*server.Server
	machine   *counter
	directory string
}

// startNode starts a server on an empty disk. The server waits until it is bootstrapped or invited.
func startNode(id raft.ID) node {
	directory, err := os.MkdirTemp("", "driftless")
	must(err)
	machine := new(counter)
	s, err := server.New(&server.Config{Directory: directory, Address: "127.0.0.1:0", JoinAs: id}, machine)
	must(err)
	return node{s, machine, directory}
}

// destroy stops a server, and deletes its data.
func (n node) destroy(ctx context.Context) {
	must(n.Close(ctx))
	must(os.RemoveAll(n.directory))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// One server creates a cluster and adds two others. When one of those loses its disk, the same call replaces it.
func ExampleServer_Invite() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	first, second, third := startNode(1), startNode(2), startNode(3)
	must(first.BootstrapAlone(ctx, 1))
	must(first.Invite(ctx, 2, second.Address()))
	must(first.Invite(ctx, 3, third.Address()))
	_, err := first.Propose(ctx, []byte("add"))
	must(err)

	third.destroy(ctx)
	third = startNode(3)
	must(first.Invite(ctx, 3, third.Address()))
	must(third.Read(ctx, raft.Linearizable, func() { fmt.Println("the new server 3 has", third.machine.value) }))

	for _, n := range []node{third, second, first} {
		n.destroy(ctx)
	}
	// Output: the new server 3 has 1
}

// restoreAlone makes an empty server the only member of a new cluster, with the data of a stopped server's directory.
// The ID must be the server's Config.JoinAs.
func restoreAlone(ctx context.Context, s *server.Server, id raft.ID, directory string) error {
	var backup bytes.Buffer // Use a file if the state is large.
	found, err := server.Recover(directory, 0, &backup)
	if err != nil {
		return err
	}
	if found.Damage != nil || found.Warning != nil {
		return fmt.Errorf("the directory may be incomplete: %w", errors.Join(found.Damage, found.Warning))
	}
	self := raft.Member{ID: id, Incarnation: rand.Uint32()}
	identity := raft.Identity{Cluster: rand.Uint64() | 1, Self: self}
	alone := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	if err := s.Restore(ctx, &backup, raft.Index(time.Now().UnixMicro()), &identity, &alone); err != nil {
		return err
	}
	return s.BootstrapAlone(ctx, id) // This only waits until the server leads.
}

// A cluster has lost its majority. The best surviving directory is restored on one server, which invites the others.
func ExampleRecover() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	survivor, lost := startNode(1), startNode(2)
	must(survivor.BootstrapAlone(ctx, 1))
	must(survivor.Invite(ctx, 2, lost.Address()))
	_, err := survivor.Propose(ctx, []byte("add"))
	must(err)
	lost.destroy(ctx)
	must(survivor.Close(ctx))

	first, second := startNode(1), startNode(2)
	must(restoreAlone(ctx, first.Server, 1, survivor.directory))
	must(first.Invite(ctx, 2, second.Address()))
	must(second.Read(ctx, raft.Linearizable, func() { fmt.Println("the new server 2 has", second.machine.value) }))

	for _, n := range []node{second, first, survivor} {
		n.destroy(ctx)
	}
	// Output: the new server 2 has 1
}
