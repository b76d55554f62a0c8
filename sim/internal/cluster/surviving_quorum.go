package cluster

import (
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/membership"
)

// A SurvivingQuorum is a set of healthy, mutually connected servers, a bit each, that is a quorum
// of every configuration any of them uses. When all other servers stay broken, the cluster must
// recover without them. Zero stands for no such set: then all servers count.
type SurvivingQuorum uint16

// Has reports whether a server is part of it.
func (q SurvivingQuorum) Has(s *Server) bool { return q == 0 || q>>s.Slot&1 != 0 }

// Survives reports whether a server takes part in the liveness phase.
func (c *Cluster) Survives(s *Server) bool { return c.Surviving.Has(s) }

// ClientsCanReach reports whether clients reach a server. Outside the surviving quorum they reach one
// whose disk hangs: it may lead until it has to write.
func (c *Cluster) ClientsCanReach(s *Server) bool {
	return c.Survives(s) || s.Disk.HungUntil == events.Never
}

// Intact reports whether a server has lost no data. Lost data might exist only on servers that
// stay broken.
func (s *Server) Intact() bool { return len(s.Disk.LostBodies) == 0 && s.DiskUsable() }

// DiskUsable reports whether a server can start and run on its disk.
func (s *Server) DiskUsable() bool {
	return !s.Disk.Unrecoverable && s.OldCopyCheck.restored == nil && (s.Disk.Wal == nil || s.Disk.Wal.Refusal == nil)
}

// IsSurvivingQuorum reports whether a set of servers is a quorum of both halves of every
// configuration that any of them uses, so that a majority can follow any of them as leader,
// whatever it removes from their logs.
func (c *Cluster) IsSurvivingQuorum(set SurvivingQuorum) bool {
	configured := false
	for _, s := range c.Servers[:c.Count] {
		config := &s.LastState.Configuration
		if set>>s.Slot&1 == 0 || config.Voters == 0 {
			continue
		}
		if !membership.IsQuorum(c.VotersOf(config, func(other *Server) bool { return set>>other.Slot&1 != 0 }), config) {
			return false
		}
		configured = true
	}
	return configured
}
