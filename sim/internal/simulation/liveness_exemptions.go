package simulation

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// A healed cluster, or a surviving quorum, must commit again. Exemptions are proven from what the
// stores hold, and counted.

// isExemptFromLiveness reports whether no server can commit anything any more. The surviving quorum may have
// received, from a leader outside of it, a configuration of which it is no quorum.
func (s *Simulation) isExemptFromLiveness() bool {
	switch {
	case s.logsFull():
		s.Coverage[coverage.ExemptFullLogs]++
	case s.noneElectable():
		s.Coverage[coverage.ExemptNoneElectable]++
	case s.Surviving != 0 && !s.AnyDead && !s.IsSurvivingQuorum(s.Surviving):
		s.Coverage[coverage.ExemptQuorumReplaced]++
	default:
		return false
	}
	return true
}

// wasExempted reports whether an exemption has ended the liveness checks.
func (s *Simulation) wasExempted() bool {
	return s.Coverage[coverage.ExemptFullLogs]+s.Coverage[coverage.ExemptNoneElectable]+s.Coverage[coverage.ExemptQuorumReplaced] != 0
}

// logsFull reports whether so many voters have full logs that the other survivors are no quorum.
// Every leader since the last commit has left a no-op; Settings.Reserve bounds how many fit.
func (s *Simulation) logsFull() bool {
	if s.Leader == nil {
		return false
	}
	config := &s.Leader.LastState.Configuration
	all := s.VotersOf(config, s.Survives)
	able := s.VotersOf(config, func(server *cluster.Server) bool { return s.Survives(server) && !s.logIsFull(server) })
	return able != all && !membership.IsQuorum(able, config)
}

// logIsFull reports whether a server's log is full to the last entry, reserve and all, with
// entries none of which it knows to be committed, so that nothing can be compacted.
// Normally the core's own entries fill the reserve. If a former leader is excluded, its followers
// may also be full of entries that it committed without telling them.
func (s *Simulation) logIsFull(server *cluster.Server) bool {
	log := &server.Disk.WrittenLog
	full := server.Up && server.Disk.Room().Entries == 0 && log.Base == server.LastState.Commit &&
		server.LastState.Commit < log.Last
	return full &&
		(s.countNonCommands(server) >= min(options.ReserveMin, s.Options.Reserve) || s.Unreplaced ||
			s.DamagedServers() > 0 || s.Coverage[coverage.SurvivingQuorums] > 0)
}

// countNonCommands counts the entries in a log that are not commands.
func (s *Simulation) countNonCommands(server *cluster.Server) uint32 {
	count := uint32(0)
	for index := server.Disk.WrittenLog.Base + 1; index <= server.Disk.WrittenLog.Last; index++ {
		if _, kind, _, ok := server.Disk.Header(index); ok && kind != raft.Command {
			count++
		}
	}
	return count
}

// noneElectable reports whether every server that could lead (it has log space and no unrecoverable
// entry) has an older log than a quorum (§3.6.1).
func (s *Simulation) noneElectable() bool {
	hindered := false
	for _, server := range s.Servers[:s.Count] {
		switch {
		case !server.Up || !s.Survives(server):
		case s.logIsFull(server) || s.lostForGood(server):
			hindered = true
		case s.electable(server):
			return false
		}
	}
	return hindered
}

// lostForGood reports whether a server lacks an entry's body that no survivor can supply.
func (s *Simulation) lostForGood(server *cluster.Server) bool {
	index := server.Disk.Room().Damaged
	if index == 0 || !server.Disk.WrittenLog.Holds(index) {
		return false
	}
	for _, other := range s.Servers[:s.Count] {
		log := &other.Disk.WrittenLog
		switch {
		case other == server || !other.Up || !s.Survives(other) || index > log.Last:
		case index <= log.Base:
			return false // its snapshot stands for it
		case log.At(index).Hash == server.Disk.WrittenLog.At(index).Hash && other.Disk.Room().Damaged != index:
			return false
		}
	}
	return true
}

// electable reports whether a quorum of a server's configuration could vote for it.
func (s *Simulation) electable(server *cluster.Server) bool {
	config := &server.LastState.Configuration
	return membership.IsQuorum(s.VotersOf(config, func(other *cluster.Server) bool {
		mine := server.LastTerm()
		theirs := other.LastTerm()
		return other.Up && s.Survives(other) &&
			(mine > theirs || (mine == theirs && server.Disk.WrittenLog.Last >= other.Disk.WrittenLog.Last))
	}), config)
}
