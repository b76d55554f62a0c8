package simulation

import (
	"math/bits"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
)

func TestTheChosenSurvivorsAreAQuorumOfEveryConfigurationTheyUse(t *testing.T) {
	sim, leader, follower := steady(t)
	for range 20 {
		if c := sim.chooseSurvivors(); bits.OnesCount16(uint16(c)) < 2 {
			t.Errorf("of three servers the surviving quorum is %b", c)
		}
	}
	// Slots 5 and 6 hold no known server.
	leader.LastState.Configuration.Outgoing = 1<<leader.Slot | 1<<5 | 1<<6
	if c := sim.chooseSurvivors(); c != 0 {
		t.Errorf("the surviving quorum is %b although most of the outgoing voters are outside", c)
	}
	leader.LastState.Configuration.Outgoing = 0
	follower.Disk.LostBodies = append(follower.Disk.LostBodies, 1)
	if c := sim.chooseSurvivors(); c.Has(follower) {
		t.Errorf("the surviving quorum is %b although server %d has lost a body", c, follower.ID)
	}
}

func TestAServerWithoutAConfigurationIsNoQuorum(t *testing.T) {
	sim, leader, _ := steady(t)
	leader.LastState.Configuration = raft.Configuration{}
	if sim.IsSurvivingQuorum(1 << leader.Slot) {
		t.Error("a server that knows no configuration decides alone")
	}
}

func TestAPermanentlyBrokenServerStaysBroken(t *testing.T) {
	for kind := range uint64(brokenDisk) { // a BlockStore can't hang
		sim, outside, _ := steady(t)
		sim.Surviving = (1<<sim.Count - 1) &^ (1 << outside.Slot)
		sim.Decisions = decisions.Recorded([]uint64{kind})
		sim.Healed = true
		sim.breakPermanently(outside)
		sim.pass(5)
		in := 0
		// These count the survivors that can send to the broken server, and the survivors to which it can send.
		out := 0
		for slot := range sim.Count {
			if sim.Surviving>>slot&1 != 0 && !sim.Network.Links[slot][outside.Slot].Cut {
				in++
			}
			if sim.Surviving>>slot&1 != 0 && !sim.Network.Links[outside.Slot][slot].Cut {
				out++
			}
		}
		hears := kind == brokenOutgoing || kind == brokenDown
		talks := kind == brokenIncoming || kind == brokenDown
		if (in == 2) != hears || (out == 2) != talks || outside.Up == (kind == brokenDown) ||
			(outside.PausedUntil == events.Never) != (kind == brokenPaused) {
			t.Errorf("broken by %d: it is up: %v, %d can talk to it, it can talk to %d, it is paused until %d",
				kind, outside.Up, in, out, outside.PausedUntil)
		}
		if leader := sim.EstablishedLeader(); leader == nil || leader == outside {
			t.Errorf("broken by %d: the others have no leader", kind)
		}
	}
}

func TestASurvivingQuorumRecoversAlone(t *testing.T) {
	skipShort(t)
	for seed := uint64(1); seed <= 30; seed++ {
		options := options.FromSeed(seed, 0)
		options.HealQuorumOnly = decisions.Million
		var sim Simulation
		r := sim.Run(seed, &options, decisions.Random(seed))
		if r.Failure != nil {
			t.Errorf("seed %d breaks %s: %s", seed, r.Failure.Rule, r.Failure.What)
		}
		for _, s := range sim.Servers[:sim.Count] {
			if leads := sim.EstablishedLeader(); sim.Surviving != 0 && leads != nil && s.Up && sim.Survives(s) &&
				s.IsVoter() && s.LastState.Term != leads.LastState.Term {
				t.Errorf("seed %d: surviving server %d is in term %d at the end, its leader in term %d",
					seed, s.ID, s.LastState.Term, leads.LastState.Term)
			}
		}
	}
}

// fillReserve makes a server's log appear full of uncommitted entries. It sets the reserve to zero, so that the reserve
// counts as used up.
func fillReserve(s *cluster.Server) {
	s.Cluster.Options.Reserve = 0
	fillWithCommands(s)
}

// fillWithCommands makes a server's log appear full of uncommitted commands, which alone justifies no exemption.
func fillWithCommands(s *cluster.Server) {
	installLiar(s, lyingStore{room: func(r *raft.Room) { r.Entries = 0 }})
	s.Disk.WrittenLog.Put(s.Disk.WrittenLog.At(s.Disk.WrittenLog.Last))
	s.Disk.WrittenLog.Base = s.LastState.Commit
}

// loseLastBody makes a server's store report its last entry as damaged.
func loseLastBody(s *cluster.Server) {
	last := s.Disk.WrittenLog.Last
	installLiar(s, lyingStore{room: func(r *raft.Room) { r.Damaged = last }})
}

func TestALivenessExemptionAppliesOnlyIfProgressIsImpossible(t *testing.T) {
	ahead := func(s *cluster.Server) { s.Disk.WrittenLog.Put(referencelog.Entry{Term: s.LastTerm() + 1, Hash: 1}) }
	for _, c := range []struct {
		name    string
		happen  func(sim *Simulation, leader, follower, other *cluster.Server)
		excuse  int
		excused bool
	}{
		{"nothing", func(_ *Simulation, _, _, _ *cluster.Server) {}, 0, false},
		{"one full log of three", func(_ *Simulation, _, follower, _ *cluster.Server) { fillReserve(follower) }, 0, false},
		{"two full logs of three", func(_ *Simulation, _, follower, other *cluster.Server) {
			fillReserve(follower)
			fillReserve(other)
		}, coverage.ExemptFullLogs, true},
		{"two logs full of commands", func(_ *Simulation, _, follower, other *cluster.Server) {
			fillWithCommands(follower)
			fillWithCommands(other)
		}, 0, false},
		{"one full log, and another server outside", func(sim *Simulation, _, follower, other *cluster.Server) {
			fillReserve(follower)
			sim.Surviving = (1<<sim.Count - 1) &^ (1 << other.Slot)
		}, coverage.ExemptFullLogs, true},
		{"full logs of what is committed", func(_ *Simulation, _, follower, other *cluster.Server) {
			for _, s := range []*cluster.Server{follower, other} {
				fillReserve(s)
				s.LastState.Commit = s.Disk.WrittenLog.Last
			}
		}, 0, false},
		{"a lost body that others have", func(_ *Simulation, _, follower, other *cluster.Server) {
			loseLastBody(follower)
			loseLastBody(other)
		}, 0, false},
		{"a lost body that no peer has, on the only server that is ahead", func(_ *Simulation, _, follower, _ *cluster.Server) {
			ahead(follower)
			loseLastBody(follower)
		}, 0, false},
		{"lost bodies that no peer has, on two servers that are ahead", func(_ *Simulation, _, follower, other *cluster.Server) {
			for _, s := range []*cluster.Server{follower, other} {
				ahead(s)
				loseLastBody(s)
			}
		}, coverage.ExemptNoneElectable, true},
		{"one lost body, and an intact server that is ahead", func(_ *Simulation, _, follower, other *cluster.Server) {
			ahead(follower)
			loseLastBody(follower)
			ahead(other)
		}, 0, false},
		{"survivors that are a quorum", func(sim *Simulation, leader, follower, _ *cluster.Server) {
			sim.Surviving = 1<<leader.Slot | 1<<follower.Slot
		}, 0, false},
		{"survivors that are no longer a quorum", func(sim *Simulation, leader, follower, other *cluster.Server) {
			sim.Surviving = 1<<leader.Slot | 1<<follower.Slot
			config := &follower.LastState.Configuration
			config.Outgoing = config.Voters
			config.Voters = config.Find(other.Member) | config.Find(follower.Member)
		}, coverage.ExemptQuorumReplaced, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			sim, leader, follower := steady(t)
			sim.Workload.Quiet = true
			sim.pass(2)
			other := sim.Servers[3-leader.Slot-follower.Slot]
			c.happen(sim, leader, follower, other)
			if sim.isExemptFromLiveness() != c.excused || (c.excused && sim.Coverage[c.excuse] != 1) {
				t.Errorf("excused: %v, by %d full logs and %d stalemates",
					!c.excused, sim.Coverage[coverage.ExemptFullLogs], sim.Coverage[coverage.ExemptNoneElectable])
			}
		})
	}
}
