package simulation

import (
	"slices"

	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// chooseSurvivors chooses a surviving quorum at random: all intact servers, less some of them.
// It returns zero if there is none, because too much is broken.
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

// canRepair reports whether a set of servers has a copy of every body that one of them has lost.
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

// isMember reports whether some server's configuration has a server as a member.
func (s *Simulation) isMember(server *cluster.Server) bool {
	for _, other := range s.Servers[:s.Count] {
		if other.LastState.Configuration.Find(server.Member) != 0 {
			return true
		}
	}
	return false
}

// What is wrong for good with a server outside the surviving quorum.
const (
	goneForGood = iota
	pausedForGood
	isolatedForGood
	receivesNothingForGood // it talks, and hears nothing of the quorum
	sendsNothingForGood    // it hears the quorum, which does not hear it
	hungForGood            // its disk never completes a write
	brokenKinds
)

// healOnly ends all faults within the surviving quorum, and leaves the other servers broken for
// good, each in a way that keeps it from leading.
func (s *Simulation) healOnly(survivors cluster.SurvivingQuorum) {
	before := s.Network.Links
	s.Surviving = survivors
	s.faults.Cuts++ // nothing heals what is cut now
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
			s.breakForGood(server)
		}
	}
}

// breakForGood leaves a server as broken as it is, or breaks it.
func (s *Simulation) breakForGood(server *cluster.Server) {
	s.Coverage[coverage.PermanentlyBroken]++
	kind := s.Decisions.Draw(brokenKinds)
	switch {
	case !server.Up:
		kind = goneForGood
	case server.PausedUntil > s.Now:
		kind = pausedForGood
	case server.Disk.HungUntil > s.Now:
		kind = hungForGood
	}
	if kind == hungForGood && (server.Disk.Blocks != nil || server.Disk.Flash != nil) {
		kind = isolatedForGood // its writes are durable at once
	}
	switch kind {
	case goneForGood:
		if server.Up {
			server.EndProcess()
			server.Disk.Crash()
		}
		server.Boot++ // it is never restarted
	case pausedForGood:
		server.PausedUntil = events.Never
		s.cutFromSurvivors(server, true, true) // messages to it are lost
	case isolatedForGood:
		s.cutFromSurvivors(server, true, true)
	case receivesNothingForGood:
		s.cutFromSurvivors(server, true, false)
	case sendsNothingForGood:
		s.cutFromSurvivors(server, false, true)
	case hungForGood:
		server.Disk.HungUntil = events.Never
		for i := range s.Queue.Heap {
			if e := &s.Queue.Heap[i]; e.Kind == events.DiskComplete && e.Server == server.Slot {
				e.At = events.Never
			}
		}
		s.Queue.Restore()
	}
}

// cutFromSurvivors cuts a server off from the surviving quorum: what comes in, what goes out, or both.
func (s *Simulation) cutFromSurvivors(server *cluster.Server, in, out bool) {
	for slot := range s.Count {
		if s.Surviving>>slot&1 != 0 {
			s.Network.Links[slot][server.Slot].Cut = s.Network.Links[slot][server.Slot].Cut || in
			s.Network.Links[server.Slot][slot].Cut = s.Network.Links[server.Slot][slot].Cut || out
		}
	}
}

// expectQuorumRecovers checks that the surviving quorum recovers whatever the other servers do:
// it elects a leader, answers what is pending at its members, comes to one log, and then keeps
// the leader and the term although some other servers still send messages to it.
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
