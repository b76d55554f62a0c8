//go:build !before0.13.0

package main

import "github.com/driftless-raft/driftless/raft"

func init() { scenarios["invitations"] = invitations }

func invitations(s *scenario) {
	start := func(id raft.ID) *node {
		config := s.serverConfig()
		config.JoinAs = id
		return s.startServer(config)
	}
	leader := start(1)
	invited := start(2)
	s.note("Invite at an empty server", leader.Invite(s.ctx, 2, invited.Address()))
	s.note("BootstrapAlone with the ID 0", leader.BootstrapAlone(s.ctx, 0))
	s.note("BootstrapAlone with another ID", leader.BootstrapAlone(s.ctx, 2))
	s.note("BootstrapAlone", leader.BootstrapAlone(s.ctx, 1))
	s.note("BootstrapAlone again", leader.BootstrapAlone(s.ctx, 1))
	s.note("Invite of a server that is down", leader.Invite(s.ctx, 2, s.newAddress()))
	s.note("Invite of a server without JoinAs", leader.Invite(s.ctx, 2, start(0).Address()))
	s.note("Invite under another ID", leader.Invite(s.ctx, 3, invited.Address()))
	s.note("Invite", leader.Invite(s.ctx, 2, invited.Address()))
	s.note("Invite again", leader.Invite(s.ctx, 2, invited.Address()))
	s.awaitReads(invited)
	s.note("Invite at a follower", invited.Invite(s.ctx, 1, leader.Address()))
	s.note("Invite in place of a running member", leader.Invite(s.ctx, 2, start(2).Address()))
	s.note("BootstrapAlone in a larger cluster", leader.BootstrapAlone(s.ctx, 1))
}
