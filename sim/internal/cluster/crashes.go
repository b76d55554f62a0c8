package cluster

import (
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// handleRefusedStore is called when a server's write-ahead log can't be opened, and reports whether the server can
// start. The run fails unless a fault has damaged the log beyond repair. After such a fault, the disk is wiped so that
// the server can join again as a new member. With Options.UnsurvivableDamage, the server stays down instead.
func (s *Server) handleRefusedStore() bool {
	c := s.Cluster
	c.Coverage[coverage.RefusedStores]++
	c.Tracef(&s.Process, "can't open its store: %v", s.Disk.Wal.Refusal)
	switch {
	case !s.Disk.Unrecoverable:
		c.Fail("store", "the store of server %d can't be opened although no data was lost: %v", s.ID, s.Disk.Wal.Refusal)
		return false
	case c.Options.UnsurvivableDamage:
		return false
	}
	s.Wipe()
	c.Unreplaced = true
	return true
}

// PowerFailure crashes all running servers at once. This can expose a write that was acknowledged before it was
// durable.
func (c *Cluster) PowerFailure() {
	c.Coverage[coverage.PowerFailures]++
	for _, s := range c.Servers[:c.Count] {
		if s.Up {
			s.Crash()
		}
	}
}

// Crash crashes the server. Writes that were not durable may be lost, and waiting clients get no response. The server
// restarts later, unless it is one of the servers that stay broken for the rest of the run.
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

// restart is like Crash, but the caller chooses after how many nanoseconds the server restarts.
func (s *Server) restart(after uint64) {
	s.Cluster.observer.CountRareInCrash(s)
	s.EndProcess()
	s.Disk.Crash()
	if !s.Cluster.Survives(s) {
		return // The faults of this server never end, so it stays down.
	}
	s.Cluster.Queue.Push(events.Event{At: s.Cluster.Now + after, Kind: events.Restart, Server: s.Slot, Boot: s.Boot})
}

// EndProcess ends the server's process. It leaves the disk as it is, and schedules no restart.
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

// Wipe gives a stopped server an empty disk. The server gets a new incarnation, so the cluster treats it as a different
// member.
func (s *Server) Wipe() {
	c := s.Cluster
	c.Coverage[coverage.Wipes]++
	c.Wiped = append(c.Wiped, wipedMember{Member: s.Member, incarnation: s.Incarnation})
	c.Wiped[len(c.Wiped)-1].log.CopyFrom(&s.Disk.DurableLog)
	s.Incarnation = c.Incarnations
	c.Incarnations++
	s.Disk.Wipe()
	c.Tracef(&s.Process, "loses its disk, and is no longer a member") // The viewer recognizes a wiped disk by this text.
	s.OldCopyCheck.reset()
	s.Member.Incarnation += uint32(c.Decisions.Between(1, 1000))
	s.join()
}
