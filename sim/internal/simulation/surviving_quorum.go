package simulation

import (
	"slices"

	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// chooseSurvivors chooses a surviving quorum at random: all intact servers, less some of them.
// It returns zero if there is none, because too much is broken.
func (w *Simulation) chooseSurvivors() cluster.SurvivingQuorum {
	var chosen cluster.SurvivingQuorum
	for _, s := range w.Servers[:w.Count] {
		if (s.Intact() || w.Options.LoseAllButOneCopy && s.DiskUsable()) && w.isMember(s) {
			chosen |= 1 << s.Slot
		}
	}
	if chosen == 0 || !w.IsSurvivingQuorum(chosen) || !w.canRepair(chosen) {
		return 0
	}
	first := int(w.Decisions.Draw(uint64(w.Count)))
	for i := range w.Count {
		without := chosen &^ (1 << ((first + i) % w.Count))
		if without != chosen && without != 0 && w.Decisions.Draw(4) != 3 && w.IsSurvivingQuorum(without) && w.canRepair(without) {
			chosen = without
		}
	}
	return chosen
}

// canRepair reports whether a set of servers has a copy of every body that one of them has lost.
func (w *Simulation) canRepair(set cluster.SurvivingQuorum) bool {
	for _, s := range w.Servers[:w.Count] {
		for _, index := range s.Disk.LostBodies {
			if set>>s.Slot&1 != 0 && !slices.ContainsFunc(w.Servers[:w.Count], func(other *cluster.Server) bool {
				return set>>other.Slot&1 != 0 && s.CanFetchFrom(other, index)
			}) {
				return false
			}
		}
	}
	return true
}

// isMember reports whether some server's configuration has a server as a member.
func (w *Simulation) isMember(s *cluster.Server) bool {
	for _, other := range w.Servers[:w.Count] {
		if other.LastState.Configuration.Find(s.Member) != 0 {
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
func (w *Simulation) healOnly(inside cluster.SurvivingQuorum) {
	before := w.Network.Links
	w.Surviving = inside
	w.faults.Cuts++ // nothing heals what is cut now
	w.endFaults()
	defer w.RecoverPanic()
	for from := range w.Count {
		for to := range w.Count {
			if inside>>from&1 == 0 || inside>>to&1 == 0 {
				w.Network.Links[from][to].Cut = before[from][to].Cut || before[from][to].Flapping.Down(w.Now)
			}
		}
	}
	for _, s := range w.Servers[:w.Count] {
		if !inside.Has(s) {
			w.breakForGood(s)
		}
	}
}

// breakForGood leaves a server as broken as it is, or breaks it.
func (w *Simulation) breakForGood(s *cluster.Server) {
	w.Coverage[coverage.PermanentlyBroken]++
	kind := w.Decisions.Draw(brokenKinds)
	switch {
	case !s.Up:
		kind = goneForGood
	case s.PausedUntil > w.Now:
		kind = pausedForGood
	case s.Disk.HungUntil > w.Now:
		kind = hungForGood
	}
	if kind == hungForGood && (s.Disk.Blocks != nil || s.Disk.Flash != nil) {
		kind = isolatedForGood // its writes are durable at once
	}
	switch kind {
	case goneForGood:
		if s.Up {
			s.EndProcess()
			s.Disk.Crash()
		}
		s.Boot++ // it is never restarted
	case pausedForGood:
		s.PausedUntil = events.Never
		w.cutFromSurvivors(s, true, true) // messages to it are lost
	case isolatedForGood:
		w.cutFromSurvivors(s, true, true)
	case receivesNothingForGood:
		w.cutFromSurvivors(s, true, false)
	case sendsNothingForGood:
		w.cutFromSurvivors(s, false, true)
	case hungForGood:
		s.Disk.HungUntil = events.Never
		for i := range w.Queue.Heap {
			if e := &w.Queue.Heap[i]; e.Kind == events.DiskComplete && e.Server == s.Slot {
				e.At = events.Never
			}
		}
		w.Queue.Restore()
	}
}

// cutFromSurvivors cuts a server off from the surviving quorum: what comes in, what goes out, or both.
func (w *Simulation) cutFromSurvivors(s *cluster.Server, in, out bool) {
	for slot := range w.Count {
		if w.Surviving>>slot&1 != 0 {
			w.Network.Links[slot][s.Slot].Cut = w.Network.Links[slot][s.Slot].Cut || in
			w.Network.Links[s.Slot][slot].Cut = w.Network.Links[s.Slot][slot].Cut || out
		}
	}
}

// expectQuorumRecovers checks that the surviving quorum recovers whatever the other servers do:
// it elects a leader, answers what is pending at its members, comes to one log, and then keeps
// the leader and the term although some other servers still send messages to it.
func (w *Simulation) expectQuorumRecovers(inside cluster.SurvivingQuorum) {
	w.Coverage[coverage.SurvivingQuorums]++
	w.healOnly(inside)
	steps := [...]func(*Simulation){
		(*Simulation).expectLeader, (*Simulation).expectAnswers, (*Simulation).expectConvergence, (*Simulation).expectStableLeader, (*Simulation).expectConvergence,
	}
	for _, step := range steps {
		if w.Failure != nil || w.wasExempted() {
			return
		}
		step(w)
	}
}
