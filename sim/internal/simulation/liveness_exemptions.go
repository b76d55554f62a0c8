package simulation

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// After the faults end, the cluster must commit again, except in the few situations in this file. If the cluster does
// not commit, the simulator inspects the servers to see whether one of these exemptions applies. In that case the run
// does not fail, and a coverage counter records the exemption.

// isExemptFromLiveness reports whether the cluster can't commit again for a known reason, and increments the coverage
// counter for that reason. The reasons are that too many logs are full, that no server can be elected, or that a
// configuration change has left the healed servers without a quorum.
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

// logsFull reports whether so many voters have full logs that the remaining healed voters are not a quorum. This can
// happen because each new leader appends a no-op, and Settings.Reserve has room for only a limited number of no-ops.
func (s *Simulation) logsFull() bool {
	if s.Leader == nil {
		return false
	}
	config := &s.Leader.LastState.Configuration
	all := s.VotersOf(config, s.Survives)
	able := s.VotersOf(config, func(server *cluster.Server) bool { return s.Survives(server) && !s.logIsFull(server) })
	return able != all && !membership.IsQuorum(able, config)
}

// logIsFull reports whether a server's log is completely full, including the space of Settings.Reserve, and can't be
// compacted because the server knows none of the entries to be committed.
//
// Normally the result is true only if the core's own entries, such as no-ops, are numerous enough to have filled the
// reserve. If a former leader may be unable to return, the kind of the entries does not matter, because that leader may
// have committed them without telling its followers.
func (s *Simulation) logIsFull(server *cluster.Server) bool {
	log := &server.Disk.WrittenLog
	full := server.Up && server.Disk.Room().Entries == 0 && log.Base == server.LastState.Commit &&
		server.LastState.Commit < log.Last
	if !full {
		return false
	}
	reserveUsedUp := s.countNonCommands(server) >= min(options.ReserveMin, s.Options.Reserve)
	leaderMayBeMissing := s.Unreplaced || s.DamagedServers() > 0 || s.Coverage[coverage.SurvivingQuorums] > 0
	return reserveUsedUp || leaderMayBeMissing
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

// noneElectable reports whether some servers can't lead because of a full log or an unrecoverable entry, and the logs
// of all other servers are too far behind to win an election (§3.6.1).
func (s *Simulation) noneElectable() bool {
	hindered := false
	for _, server := range s.Servers[:s.Count] {
		switch {
		case !server.Up || !s.Survives(server):
		case s.logIsFull(server) || s.hasUnrecoverableEntry(server):
			hindered = true
		case s.electable(server):
			return false
		}
	}
	return hindered
}

// hasUnrecoverableEntry reports whether a server has a damaged entry that no healed server can supply.
func (s *Simulation) hasUnrecoverableEntry(server *cluster.Server) bool {
	index := server.Disk.Room().Damaged
	if index == 0 || !server.Disk.WrittenLog.Holds(index) {
		return false
	}
	for _, other := range s.Servers[:s.Count] {
		log := &other.Disk.WrittenLog
		switch {
		case other == server || !other.Up || !s.Survives(other) || index > log.Last:
		case index <= log.Base:
			return false // The other server's snapshot covers the entry.
		case log.At(index).Hash == server.Disk.WrittenLog.At(index).Hash && other.Disk.Room().Damaged != index:
			return false
		}
	}
	return true
}

// electable reports whether a quorum of a server's configuration could vote for the server, judging by their logs.
func (s *Simulation) electable(server *cluster.Server) bool {
	config := &server.LastState.Configuration
	return membership.IsQuorum(s.VotersOf(config, func(other *cluster.Server) bool {
		mine := server.LastTerm()
		theirs := other.LastTerm()
		return other.Up && s.Survives(other) &&
			(mine > theirs || (mine == theirs && server.Disk.WrittenLog.Last >= other.Disk.WrittenLog.Last))
	}), config)
}
