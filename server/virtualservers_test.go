package server_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// virtualServers starts servers in virtual time, for tests that use only the exported API.
type virtualServers struct {
	*testing.T
	*memhosts.Hosts

	configure func(*server.Config) // Unless it is nil, it changes the configuration before each start.
	port      string               // Unless it is empty, servers that start listen for peers on this port instead of the usual one.
}

func withVirtualServers(t *testing.T, test func(v virtualServers)) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) { test(virtualServers{T: t, Hosts: memhosts.New()}) })
}

func (v virtualServers) succeed(err error) {
	v.Helper()
	if err != nil {
		v.Fatal(err)
	}
}

// within returns a context with a timeout.
func (v virtualServers) within(timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(v.Context(), timeout)
	v.Cleanup(cancel)
	return ctx
}

func memberWith(id raft.ID) raft.Member { return raft.Member{ID: id, Incarnation: 1} }

func (v virtualServers) start(id raft.ID, machine statemachine.Streaming) *server.Server {
	v.Helper()
	address := memhosts.PeerAddress(id)
	if v.port != "" {
		address = net.JoinHostPort(memhosts.Host(id), v.port)
	}
	config := &server.Config{
		Directory: "/data", Listener: v.Network.Listen(address),
		Storage: wal.Options{SegmentBytes: 2 << 20, Entries: 1 << 14}, JournalBytes: -1,
	}
	if v.configure != nil {
		v.configure(config)
	}
	environment.Set(config, v.Environment(id))
	s, err := server.New(config, statemachine.Adapt(machine))
	v.succeed(err)
	v.Cleanup(func() { _ = s.Close(v.Context()) })
	return s
}

// startLeader starts the only member of a new cluster.
func (v virtualServers) startLeader(id raft.ID, machine statemachine.Streaming) *server.Server {
	v.Helper()
	s := v.start(id, machine)
	initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{memberWith(id)}, Voters: 1}
	v.succeed(s.Bootstrap(v.Context(), &raft.Identity{Cluster: 7, Self: memberWith(id)}, &initial))
	_, err := s.Applied(v.within(time.Minute), 0)
	v.succeed(err)
	return s
}

// startJoiner starts a server that waits to be added.
func (v virtualServers) startJoiner(id raft.ID) *server.Server {
	v.Helper()
	s := v.start(id, new(ledger.Ledger))
	v.succeed(s.Join(v.Context(), &raft.Identity{Cluster: 7, Self: memberWith(id)}))
	return s
}

// startPair starts a cluster of servers 1 and 2. The machine is that of server 1, which leads.
func (v virtualServers) startPair(machine statemachine.Streaming) (leader, follower *server.Server) {
	v.Helper()
	leader, follower = v.startLeader(1, machine), v.startJoiner(2)
	v.succeed(leader.AddVoter(v.within(time.Minute), memberWith(2), follower.Address()))
	return leader, follower
}
