package simulation

import (
	"slices"

	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// chooseSurvivors chooses a random quorum of servers whose faults will end while the other servers stay broken. It
// starts with the members whose disks are usable and, unless Options.LoseAllButOneCopy is set, have no damaged entry.
// It then removes some servers at random, provided that the rest remain a quorum and can repair each other's entries.
// It returns zero if too much is broken to form such a quorum.
func (s *Simulation) chooseSurvivors() cluster.SurvivingQuorum {
	var chosen cluster.SurvivingQuorum
	for _, server := range s.Servers[:s.Count] {
		if (server.Intact() || (s.Options.LoseAllButOneCopy && server.DiskUsable())) && s.isMember(server) {
			chosen |= 1 << server.Slot
		}
	}
	if chosen == 0 || !s.IsSurvivingQuorum(chosen) || !s.canRepair(chosen) {
		return 0
	}
	first := int(s.Decisions.Draw(uint64(s.Count)))
	for i := range s.Count {
		without := chosen &^ (1 << ((first + i) % s.Count))
		if without != chosen && without != 0 && s.Decisions.Draw(4) != 3 && s.IsSurvivingQuorum(without) && s.canRepair(without) {
			chosen = without
		}
	}
	return chosen
}

// canRepair reports whether every damaged entry in a set of servers has an intact copy within the set.
func (s *Simulation) canRepair(set cluster.SurvivingQuorum) bool {
	for _, server := range s.Servers[:s.Count] {
		for _, index := range server.Disk.LostBodies {
			if set>>server.Slot&1 != 0 && !slices.ContainsFunc(s.Servers[:s.Count], func(other *cluster.Server) bool {
				return set>>other.Slot&1 != 0 && server.CanFetchFrom(other, index)
			}) {
				return false
			}
		}
	}
	return true
}

// isMember reports whether the server is a member of any server's configuration.
func (s *Simulation) isMember(server *cluster.Server) bool {
	for _, other := range s.Servers[:s.Count] {
		if other.LastState.Configuration.Find(server.Member) != 0 {
			return true
		}
	}
	return false
}

// These are the ways in which a server outside the surviving quorum stays broken.
const (
	brokenDown = iota
	brokenPaused
	brokenIsolated
	brokenIncoming // it can send to the quorum, but receives nothing from the quorum
	brokenOutgoing // it receives from the quorum, but can't send to the quorum
	brokenDisk     // its disk never completes a write
	brokenKinds
)

// healOnly ends all faults within the surviving quorum. It breaks every other server permanently, in a way that keeps
// that server from leading.
func (s *Simulation) healOnly(survivors cluster.SurvivingQuorum) {
	before := s.Network.Links
	s.Surviving = survivors
	// Cancel any scheduled healing of a partition, so that the links that are cut now stay cut.
	s.faults.Cuts++
	s.endFaults()
	defer s.RecoverPanic()
	for from := range s.Count {
		for to := range s.Count {
			if survivors>>from&1 == 0 || survivors>>to&1 == 0 {
				s.Network.Links[from][to].Cut = before[from][to].Cut || before[from][to].Flapping.Down(s.Now)
			}
		}
	}
	for _, server := range s.Servers[:s.Count] {
		if !survivors.Has(server) {
			s.breakPermanently(server)
		}
	}
}

// breakPermanently makes a server's current fault permanent, or gives the server a random permanent fault.
func (s *Simulation) breakPermanently(server *cluster.Server) {
	s.Coverage[coverage.PermanentlyBroken]++
	kind := s.Decisions.Draw(brokenKinds)
	switch {
	case !server.Up:
		kind = brokenDown
	case server.PausedUntil > s.Now:
		kind = brokenPaused
	case server.Disk.HungUntil > s.Now:
		kind = brokenDisk
	}
	if kind == brokenDisk && (server.Disk.Blocks != nil || server.Disk.Flash != nil) {
		// These stores are synchronous, so their writes can't hang.
		kind = brokenIsolated
	}
	switch kind {
	case brokenDown:
		if server.Up {
			server.EndProcess()
			server.Disk.Crash()
		}
		// A new boot number invalidates any scheduled restart.
		server.Boot++
	case brokenPaused:
		server.PausedUntil = events.Never
		// Otherwise, messages to the server would pile up in the event queue.
		s.cutFromSurvivors(server, true, true)
	case brokenIsolated:
		s.cutFromSurvivors(server, true, true)
	case brokenIncoming:
		s.cutFromSurvivors(server, true, false)
	case brokenOutgoing:
		s.cutFromSurvivors(server, false, true)
	case brokenDisk:
		server.Disk.HungUntil = events.Never
		for i := range s.Queue.Heap {
			if e := &s.Queue.Heap[i]; e.Kind == events.DiskComplete && e.Server == server.Slot {
				e.At = events.Never
			}
		}
		s.Queue.Restore()
	}
}

// cutFromSurvivors cuts a server's incoming links from the surviving quorum, its outgoing links, or both.
func (s *Simulation) cutFromSurvivors(server *cluster.Server, in, out bool) {
	for slot := range s.Count {
		if s.Surviving>>slot&1 != 0 {
			s.Network.Links[slot][server.Slot].Cut = s.Network.Links[slot][server.Slot].Cut || in
			s.Network.Links[server.Slot][slot].Cut = s.Network.Links[server.Slot][slot].Cut || out
		}
	}
}

// expectQuorumRecovers checks that the surviving quorum recovers, whatever the other servers do. The quorum must elect
// a leader, respond to its pending requests and converge on one log. It must then keep its leader and term, although
// broken servers may still send messages to it.
func (s *Simulation) expectQuorumRecovers(survivors cluster.SurvivingQuorum) {
	s.Coverage[coverage.SurvivingQuorums]++
	s.healOnly(survivors)
	steps := [...]func(*Simulation){
		(*Simulation).expectLeader,
		(*Simulation).expectAnswers,
		(*Simulation).expectConvergence,
		(*Simulation).expectStableLeader,
		(*Simulation).expectConvergence,
	}
	for _, step := range steps {
		if s.Failure != nil || s.wasExempted() {
			return
		}
		step(s)
	}
}
