//go:build !before0.9.0

package main

import (
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine/register"
)

func init() {
	scenarios["removal"] = removal
	scenarios["own-commands"] = ownCommands
	scenarios["limits"] = limits
}

func removal(s *scenario) {
	leader := s.startLeader()
	s.note("Remove of a stranger", leader.Remove(s.ctx, 9))
	s.note("Remove of the last voter", leader.Remove(s.ctx, 1))
	follower := s.startJoined()
	s.must("AddVoter", leader.AddVoter(s.ctx, member(2), follower.Address()))
	s.awaitReads(follower)
	s.note("Remove at a follower", follower.Remove(s.ctx, 1))
	s.note("Remove", leader.Remove(s.ctx, 2))
	s.noteMembers("in the end", leader)
}

func ownCommands(s *scenario) {
	store := s.bootstrap(s.startService(s.serviceConfig()))
	s.note("Apply to the store", errorOf(store.Apply(s.ctx, addition(7))))
	s.note("Barrier at the store", store.Barrier(s.ctx))
	only := s.startCustomService(s.serviceConfig())
	response, err := only.Apply(s.ctx, addition(7))
	s.note("Apply", err, valueOf(response))
	s.note("Apply of a long command", errorOf(only.Apply(s.ctx, make([]byte, 1<<20+1))))
	s.note("Barrier", only.Barrier(s.ctx))
	s.must("Close", only.Close(s.ctx))
	s.note("Apply after Close", errorOf(only.Apply(s.ctx, addition(7))))
	s.note("Barrier after Close", only.Barrier(s.ctx))
}

func limits(s *scenario) {
	config := s.serviceConfig()
	config.ResponseBytes = register.ResponseBytes - 1
	s.note("New with ResponseBytes for the store", errorOf(service.New(config)))
	only := s.startCustomService(config)
	c := s.startClient(only.Address())
	s.note("Service.Apply with a long response", errorOf(only.Apply(s.ctx, addition(7))))
	s.note("Client.Apply with a long response", errorOf(c.Apply(s.ctx, addition(7))))
	s.note("Query with a long result", errorOf(c.Query(s.ctx, registerQuery(), client.Linearizable)))
}
