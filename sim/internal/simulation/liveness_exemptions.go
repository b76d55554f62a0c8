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
func (w *Simulation) isExemptFromLiveness() bool {
	switch {
	case w.logsFull():
		w.Coverage[coverage.ExemptFullLogs]++
	case w.noneElectable():
		w.Coverage[coverage.ExemptNoneElectable]++
	case w.Surviving != 0 && !w.AnyDead && !w.IsSurvivingQuorum(w.Surviving):
		w.Coverage[coverage.ExemptQuorumReplaced]++
	default:
		return false
	}
	return true
}

// wasExempted reports whether an exemption has ended the liveness checks.
func (w *Simulation) wasExempted() bool {
	return w.Coverage[coverage.ExemptFullLogs]+w.Coverage[coverage.ExemptNoneElectable]+w.Coverage[coverage.ExemptQuorumReplaced] != 0
}

// logsFull reports whether so many voters have full logs that the other survivors are no quorum.
// Every leader since the last commit has left a no-op; Settings.Reserve bounds how many fit.
func (w *Simulation) logsFull() bool {
	if w.Leader == nil {
		return false
	}
	c := &w.Leader.LastState.Configuration
	all := w.VotersOf(c, w.Survives)
	able := w.VotersOf(c, func(s *cluster.Server) bool { return w.Survives(s) && !w.logIsFull(s) })
	return able != all && !membership.IsQuorum(able, c)
}

// logIsFull reports whether a server's log is full to the last entry, reserve and all, with
// entries none of which it knows to be committed, so that nothing can be compacted.
// Normally the core's own entries fill the reserve. If a former leader is excluded, its followers
// may also be full of entries that it committed without telling them.
func (w *Simulation) logIsFull(s *cluster.Server) bool {
	log := &s.Disk.WrittenLog
	full := s.Up && s.Disk.Room().Entries == 0 && log.Base == s.LastState.Commit && s.LastState.Commit < log.Last
	return full && (w.countNonCommands(s) >= min(options.ReserveMin, w.Options.Reserve) || w.Unreplaced || w.DamagedServers() > 0 || w.Coverage[coverage.SurvivingQuorums] > 0)
}

// countNonCommands counts the entries in a log that are not commands.
func (w *Simulation) countNonCommands(s *cluster.Server) uint32 {
	count := uint32(0)
	for index := s.Disk.WrittenLog.Base + 1; index <= s.Disk.WrittenLog.Last; index++ {
		if _, kind, _, ok := s.Disk.Header(index); ok && kind != raft.Command {
			count++
		}
	}
	return count
}

// noneElectable reports whether every server that could lead (it has log space and no unrecoverable
// entry) has an older log than a quorum (§3.6.1).
func (w *Simulation) noneElectable() bool {
	hindered := false
	for _, s := range w.Servers[:w.Count] {
		switch {
		case !s.Up || !w.Survives(s):
		case w.logIsFull(s) || w.lostForGood(s):
			hindered = true
		case w.electable(s):
			return false
		}
	}
	return hindered
}

// lostForGood reports whether a server lacks an entry's body that no survivor can supply.
func (w *Simulation) lostForGood(s *cluster.Server) bool {
	index := s.Disk.Room().Damaged
	if index == 0 || !s.Disk.WrittenLog.Holds(index) {
		return false
	}
	for _, other := range w.Servers[:w.Count] {
		log := &other.Disk.WrittenLog
		switch {
		case other == s || !other.Up || !w.Survives(other) || index > log.Last:
		case index <= log.Base:
			return false // its snapshot stands for it
		case log.At(index).Hash == s.Disk.WrittenLog.At(index).Hash && other.Disk.Room().Damaged != index:
			return false
		}
	}
	return true
}

// electable reports whether a quorum of a server's configuration could vote for it.
func (w *Simulation) electable(s *cluster.Server) bool {
	c := &s.LastState.Configuration
	return membership.IsQuorum(w.VotersOf(c, func(other *cluster.Server) bool {
		mine, its := s.LastTerm(), other.LastTerm()
		return other.Up && w.Survives(other) && (mine > its || mine == its && s.Disk.WrittenLog.Last >= other.Disk.WrittenLog.Last)
	}), c)
}
