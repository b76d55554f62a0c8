package main

import (
	"net"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

func init() {
	scenarios["retried-service"] = retriedService
	scenarios["service"] = serviceLifecycle
}

func (s *scenario) serviceConfig() *service.Config {
	return &service.Config{Address: s.newAddress(), Server: *s.serverConfig()}
}

func (s *scenario) startService(config *service.Config) *service.Service {
	started, err := service.New(config)
	s.must("service.New", err)
	s.cleanups = append(s.cleanups, func() { _ = started.Close(s.ctx) }) // The error is ignored, because this call only cleans up.
	return started
}

func bootstrapRequest(of *service.Service) *api.BootstrapRequest {
	only := &api.Member{Id: 1, Incarnation: 1, Part: api.Member_VOTER, Address: of.Server().Address(), ClientAddress: of.Address()}
	return &api.BootstrapRequest{Cluster: clusterID, Id: 1, Members: []*api.Member{only}}
}

// bootstrap makes a service the only member of a new cluster, and waits until that member serves.
func (s *scenario) bootstrap(only *service.Service) *service.Service {
	s.must("Bootstrap", errorOf(only.Cluster().Bootstrap(s.ctx, bootstrapRequest(only))))
	s.await("a linearizable read", func() bool { return only.Server().Read(s.ctx, raft.Linearizable, func() {}) == nil })
	return only
}

// A customListener stands for an application's own listener, such as one that counts connections.
type customListener struct{ net.Listener }

// retriedService calls service.New with an invalid configuration, and then again with the mistake corrected. Both calls
// get the same listener for peers, which shows whether the failed call has closed that listener.
func retriedService(s *scenario) {
	busy := s.newListener().Addr().String()
	for _, mistake := range []struct {
		name string
		make func(*service.Config)
	}{
		{"a busy client port", func(c *service.Config) { c.Address = busy }},
		{"operators without TLS", func(c *service.Config) { c.Operators = []string{"operator"} }},
	} {
		s.noteRetry(mistake.name+" and a TCP listener", s.newListener(), mistake.make)
		s.noteRetry(mistake.name+" and a custom listener", customListener{s.newListener()}, mistake.make)
	}
}

func (s *scenario) noteRetry(name string, peers net.Listener, makeMistake func(*service.Config)) {
	config := s.serviceConfig()
	config.Server.Listener = peers
	mistaken := *config
	makeMistake(&mistaken)
	s.note("New with "+name, errorOf(service.New(&mistaken)))
	retried, err := service.New(config)
	s.note("peers connect after "+name, err, accepts(peers.Addr().String()))
	if err == nil {
		_ = retried.Close(s.ctx) // Close fails if the listener is already closed, which the outcome above has recorded.
	}
}

func serviceLifecycle(s *scenario) {
	config := s.serviceConfig()
	only := s.startService(config)
	s.note("Address is the configured one", nil, only.Address() == config.Address)
	second := s.serviceConfig()
	second.Server.Directory = config.Server.Directory
	second.Listener = s.newListener()
	s.note("New with a directory in use", errorOf(service.New(second)))
	s.note("the client listener accepts after that", nil, accepts(second.Listener.Addr().String()))

	cluster := only.Cluster()
	status, err := cluster.Status(s.ctx, &api.StatusRequest{})
	s.note("Status while empty", err, status.GetCluster(), status.GetId(), status.GetLeader())
	s.note("Bootstrap without members", errorOf(cluster.Bootstrap(s.ctx, &api.BootstrapRequest{Cluster: clusterID, Id: 1})))
	s.bootstrap(only)
	status, err = cluster.Status(s.ctx, &api.StatusRequest{})
	s.note("Status", err, status.GetCluster(), status.GetId(), status.GetLeader(), status.GetRole(), len(status.GetMembers()))
	another := bootstrapRequest(only)
	another.Cluster++
	s.note("Bootstrap of another cluster", errorOf(cluster.Bootstrap(s.ctx, another)))
	s.note("Add without an ID", errorOf(cluster.Add(s.ctx, &api.AddRequest{Incarnation: 1, Address: s.newAddress()})))
	s.note("Promote of a stranger", errorOf(cluster.Promote(s.ctx, &api.PromoteRequest{Id: 9})))
	s.note("Remove of a stranger", errorOf(cluster.Remove(s.ctx, &api.RemoveRequest{Id: 9})))
	s.note("Remove of the last voter", errorOf(cluster.Remove(s.ctx, &api.RemoveRequest{Id: 1})))
	s.note("Transfer to a stranger", errorOf(cluster.Transfer(s.ctx, &api.TransferRequest{To: 9})))
	s.note("Transfer to itself", errorOf(cluster.Transfer(s.ctx, &api.TransferRequest{To: 1})))
	s.note("Snapshot", errorOf(cluster.Snapshot(s.ctx, &api.SnapshotRequest{})))
	s.note("Propose of nothing at its server", errorOf(only.Server().Propose(s.ctx, nil)))

	s.note("Close", only.Close(s.ctx))
	s.note("Close again", only.Close(s.ctx))
	s.note("Wait", only.Wait())
	s.note("the ports accept after Close", nil, accepts(config.Address), accepts(config.Server.Address))
	s.note("Status after Close", errorOf(cluster.Status(s.ctx, &api.StatusRequest{})))
}
