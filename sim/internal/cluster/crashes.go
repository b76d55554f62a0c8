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
	c := s.Cluster
	c.Coverage[coverage.RefusedStores]++
	c.Tracef(&s.Process, "is refused its store: %v", s.Disk.Wal.Refusal)
	switch {
	case !s.Disk.Unrecoverable:
		c.Fail("store", "the store of server %d is refused although nothing is lost: %v", s.ID, s.Disk.Wal.Refusal)
		return false
	case c.Options.UnsurvivableDamage:
		return false
	}
	s.Wipe()
	c.Unreplaced = true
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
	c := s.Cluster
	c.Coverage[coverage.Crashes]++
	o := &c.Options
	switch {
	case c.Healed:
		s.restart(o.ElectionTimeout / 10)
	case c.Decisions.Chance(o.QuickRestarts):
		s.restart(c.Decisions.Between(options.Millisecond, o.Heartbeat))
	default:
		s.restart(c.Decisions.Between(o.ElectionTimeout/50, 2*o.FaultLength))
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
		s.OldCopyCheck.members = s.Cluster.slotsOf(&s.LastState.Configuration)
		s.OldCopyCheck.started = false
	}
	s.Up = false
	s.Boot++
	s.CrashAfter = -1
	s.PausedUntil = 0
	s.RareEventState = rareEventState{}
	s.Wrote = 0
	s.Cluster.Workload.DropRequests(s)
	s.SendHints(s.Cluster.Options.HintOnCrash, s.Cluster.Now)
}

// Wipe replaces the disk of a server that is down by an empty one. It is another
// member from then on.
func (s *Server) Wipe() {
	c := s.Cluster
	c.Coverage[coverage.Wipes]++
	c.Wiped = append(c.Wiped, wipedMember{Member: s.Member, incarnation: s.Incarnation})
	c.Wiped[len(c.Wiped)-1].log.CopyFrom(&s.Disk.DurableLog)
	s.Incarnation = c.Incarnations
	c.Incarnations++
	s.Disk.Wipe()
	s.OldCopyCheck.reset()
	s.Member.Incarnation += uint32(c.Decisions.Between(1, 1000))
	s.join()
}
