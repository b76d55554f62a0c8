//go:build !before0.7.0

package main

import (
	"net/http"
	"net/http/httptest"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine/register"
)

func init() {
	sentinels["client.ErrResponseTooLong"] = client.ErrResponseTooLong
	sentinels["server.ErrNoStore"] = server.ErrNoStore
	sentinels["server.ErrNotUpgraded"] = server.ErrNotUpgraded
	scenarios["members"] = selfFormedCluster
	scenarios["custom-machine"] = customMachine
	scenarios["recovery"] = recovery
}

func selfFormedCluster(s *scenario) {
	members := []string{s.newAddress(), s.newAddress()}
	configOf := func(address string) *service.Config {
		config := s.serviceConfig()
		config.Address = address
		config.Server.Address = ""
		config.Members = members
		return config
	}
	s.note("New at an address that is not listed", errorOf(service.New(configOf(s.newAddress()))))
	one := s.startService(configOf(members[0]))
	s.note("Ready alone", one.Ready(s.briefly()))
	other := s.startService(configOf(members[1]))
	s.note("Ready", one.Ready(s.ctx))
	s.note("Ready at the other member", other.Ready(s.ctx))
	status, err := one.StatusAt(s.ctx, members[1])
	s.note("StatusAt", err, len(status.GetMembers()))

	c := s.startClient(members[1])
	revision, err := c.Put(s.ctx, "a", []byte("1"))
	s.note("Put", err, revision)
	s.note("Apply to the store", errorOf(c.Apply(s.ctx, addition(1))))
	s.note("Query of the store", errorOf(c.Query(s.ctx, registerQuery(), client.Linearizable)))
	s.noteEvent("WatchAfter", c.WatchAfter(s.ctx, "", client.Page{}))
	response := httptest.NewRecorder()
	one.Handler().ServeHTTP(response, httptest.NewRequestWithContext(s.ctx, http.MethodGet, "/v1/keys/a", nil))
	s.note("Handler", nil, response.Code)
}

// startCustomService returns the only member of a new cluster, whose state machine is a set of registers.
func (s *scenario) startCustomService(config *service.Config) *service.Service {
	config.Machine = new(register.Machine)
	return s.bootstrap(s.startService(config))
}

func customMachine(s *scenario) {
	only := s.startCustomService(s.serviceConfig())
	s.note("Ready", only.Ready(s.ctx))
	c := s.startClient(only.Address())
	response, err := c.Apply(s.ctx, addition(7))
	s.note("Apply", err, valueOf(response))
	response, err = c.Apply(s.ctx, nil)
	s.note("Apply of nothing", err, response)
	s.note("Apply of a long command", errorOf(c.Apply(s.ctx, make([]byte, 1<<20+1))))
	response, err = c.Query(s.ctx, registerQuery(), client.Linearizable)
	s.note("Query", err, valueOf(response))
	s.note("Put", errorOf(c.Put(s.ctx, "a", nil)))
	s.note("Propose at its server", errorOf(only.Server().Propose(s.ctx, addition(1))))
	s.note("Close", only.Close(s.ctx))
	s.note("Ready after Close", only.Ready(s.ctx))
}

func recovery(s *scenario) {
	n := s.startLeader()
	s.must("Propose", errorOf(n.Propose(s.ctx, addition(7))))
	s.note("Metrics", errorOf(n.Metrics(s.ctx)))
	s.note("FinalizeUpgrade", errorOf(n.FinalizeUpgrade(s.ctx)))
	read := func(call, directory string) {
		machine := new(register.Machine)
		_, err := server.ReadForRecovery(directory, machine, func() {})
		s.note(call, err, valueOf(machine.Query(registerQuery())))
	}
	read("ReadForRecovery of a running server", n.config.Directory)
	s.must("Close", n.Close(s.ctx))
	read("ReadForRecovery", n.config.Directory)
	read("ReadForRecovery of no directory", s.newDirectory())
	s.note("ReadForRecovery as a store", errorOf(service.ReadForRecovery(n.config.Directory)))
	config := s.serviceConfig()
	config.Server.Directory = n.config.Directory
	s.note("service.New on a server's directory", errorOf(service.New(config)))
}
