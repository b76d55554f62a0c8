package cluster

import (
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/membership"
)

// A SurvivingQuorum is a set of healthy, connected servers, with one bit for each Server.Slot. The set is a quorum of
// every configuration that any of its servers uses, so the cluster must recover even if all other servers stay broken.
// The zero value stands for all servers.
type SurvivingQuorum uint16

// Has reports whether a server is in the set.
func (q SurvivingQuorum) Has(s *Server) bool { return q == 0 || q>>s.Slot&1 != 0 }

// Survives reports whether a server is healed when the faults end, and must therefore recover.
func (c *Cluster) Survives(s *Server) bool { return c.Surviving.Has(s) }

// ClientsCanReach reports whether clients send requests to a server. Of the servers that stay broken when the faults
// end, clients use only those whose disk hangs, because such a server may remain leader until it has to write.
func (c *Cluster) ClientsCanReach(s *Server) bool {
	return c.Survives(s) || s.Disk.HungUntil == events.Never
}

// Intact reports whether a server has a usable disk and no damaged entry. A server with a damaged entry may be unable
// to recover, because the only other copies may be on servers that stay broken.
func (s *Server) Intact() bool { return len(s.Disk.LostBodies) == 0 && s.DiskUsable() }

// DiskUsable reports whether a server can start and run on its disk.
func (s *Server) DiskUsable() bool {
	return !s.Disk.Unrecoverable && s.OldCopyCheck.restored == nil && (s.Disk.Wal == nil || s.Disk.Wal.Refusal == nil)
}

// IsSurvivingQuorum reports whether a set of servers is a quorum of every configuration that any of them uses,
// including both halves of a joint configuration. Whichever of these servers becomes leader then has a quorum within
// the set.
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
