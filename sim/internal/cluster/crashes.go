package cluster

import (
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/trace"
)

// handleRefusedStore is called when a server's log can't be opened. The operator wipes the disk
// and has the server admitted again. With Options.UnsurvivableDamage the server stays down, and the
// result is false.
func (s *Server) handleRefusedStore() bool {
	w := s.Cluster
	w.Coverage[coverage.RefusedStores]++
	w.Tracef(&s.Process, "is refused its store: %v", s.Disk.Wal.Refusal)
	switch {
	case !s.Disk.Unrecoverable:
		w.Fail("store", "the store of server %d is refused although nothing is lost: %v", s.ID, s.Disk.Wal.Refusal)
		return false
	case w.Options.UnsurvivableDamage:
		return false
	}
	s.Wipe()
	w.Unreplaced = true
	return true
}

// PowerFailure cuts the power of all servers at once, which exposes any acknowledgement of data that is
// not durable on a quorum.
func (c *Cluster) PowerFailure() {
	c.Coverage[coverage.PowerFailures]++
	for _, s := range c.Servers[:c.Count] {
		if s.Up {
			s.Crash()
		}
	}
}

// Crash ends the server's process: what was not durable is lost, and
// clients that wait for an answer from it get none. It starts again some time later.
func (s *Server) Crash() {
	w := s.Cluster
	w.Coverage[coverage.Crashes]++
	o := &w.Options
	switch {
	case w.Healed:
		s.restart(o.ElectionTimeout / 10)
	case w.Decisions.Chance(o.QuickRestarts):
		s.restart(w.Decisions.Between(options.Millisecond, o.Heartbeat))
	default:
		s.restart(w.Decisions.Between(o.ElectionTimeout/50, 2*o.FaultLength))
	}
}

// restart ends the server's process and has another begin some time later.
func (s *Server) restart(after uint64) {
	s.Cluster.observer.CountRareInCrash(s)
	s.EndProcess()
	s.Disk.Crash()
	if !s.Cluster.Survives(s) {
		return // it stays down
	}
	s.Cluster.Queue.Push(events.Event{At: s.Cluster.Now + after, Kind: events.Restart, Server: s.Slot, Boot: s.Boot})
}

// EndProcess ends the server's process.
func (s *Server) EndProcess() {
	s.Cluster.AddToHash(uint64(s.Slot)|2<<32, s.Cluster.Now)
	if s.Cluster.Emit != nil {
		e := s.Cluster.Event(trace.Crash, &s.Process)
		s.Cluster.Emit(&e)
	}
	if s.Cluster.detectsOldDisks() {
		s.OldCopyCheck.members, s.OldCopyCheck.started = s.Cluster.slotsOf(&s.LastState.Configuration), false
	}
	s.Up = false
	s.Boot++
	s.CrashAfter, s.PausedUntil = -1, 0
	s.RareEventState, s.Wrote = rareEventState{}, 0
	s.Cluster.Workload.DropRequests(s)
	s.SendHints(s.Cluster.Options.HintOnCrash, s.Cluster.Now)
}

// Wipe replaces the disk of a server that is down by an empty one. It is another
// member from then on.
func (s *Server) Wipe() {
	w := s.Cluster
	w.Coverage[coverage.Wipes]++
	w.Wiped = append(w.Wiped, wipedMember{Member: s.Member, incarnation: s.Incarnation})
	w.Wiped[len(w.Wiped)-1].log.CopyFrom(&s.Disk.DurableLog)
	s.Incarnation = w.Incarnations
	w.Incarnations++
	s.Disk.Wipe()
	s.OldCopyCheck.reset()
	s.Member.Incarnation += uint32(w.Decisions.Between(1, 1000))
	s.join()
}
