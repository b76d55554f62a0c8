package embedded_test

import (
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// found bootstraps a board as an operator would, with Node.CheckAndBootstrap.
func (b *testServer) found(founders int) uint32 {
	c := b.testCluster.configuration(founders)
	return b.ask(func(tag uint32) { b.node.CheckAndBootstrap(tag, &raft.Identity{Cluster: 7, Self: b.member}, &c) })
}

func TestBoardsFoundAClusterOneAfterTheOther(t *testing.T) {
	p := newTestCluster(t, 5, 0)
	for _, b := range p.boards {
		if a := b.answer(b.found(5)); a.Outcome != embedded.Done {
			t.Errorf("board %d does not found the cluster: %v", b.number, a.Reason)
		}
		b.refused(b.found(5), embedded.Reason(raft.NotEmpty))
	}
	leader := p.leader()
	leader.write("a", "1")
}

// The store was erased, and an operator repeats the bootstrap command. If the
// board accepted it, it could vote for a candidate that lacks entries it has
// acknowledged.
func TestABoardThatHasForgottenItsLogCannotFoundItsClusterAgain(t *testing.T) {
	for _, test := range []struct {
		name     string
		meantime func(p *testCluster, erased *testServer)
	}{
		{"the leader is still there", func(*testCluster, *testServer) {}},
		{"another leads by now", func(p *testCluster, erased *testServer) {
			before := p.leader()
			p.isolate(before, true)
			p.until("another leads", func() bool {
				for _, b := range p.boards {
					if b != before && b.on && b.status().Role == raft.Leader {
						return true
					}
				}
				return false
			})
		}},
		{"no board can lead", func(p *testCluster, erased *testServer) {
			for _, b := range p.boards[2:] {
				b.powerCut()
			}
			p.run(10 * timeout)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			for seed := range uint64(50) { // what is heard depends on who stood for election when
				forgetAndFound(t, newSeededCluster(t, seed, 5, 5), test.meantime)
			}
		})
	}
}

func forgetAndFound(t *testing.T, p *testCluster, meantime func(p *testCluster, erased *testServer)) {
	t.Helper()
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		p.leader().write(name, "1")
	}
	erased := p.boards[0]
	if erased == p.leader() {
		erased = p.boards[1]
	}
	p.run(2 * beat)
	erased.powerCut()
	erased.store.Wipe()
	p.run(3 * timeout)
	meantime(p, erased)
	erased.empty = true
	erased.powerUp()
	erased.refused(erased.found(5), embedded.ClusterExists)
	if s := erased.status(); s.Identity.Self.ID != 0 || s.Role != raft.Stopped {
		t.Errorf("the board is %v, %v", s.Identity, s.Role)
	}
}

func TestABoardThatIsAboutToFoundItsClusterDoesNothingElse(t *testing.T) {
	p := newTestCluster(t, 1, 0)
	b := p.boards[0]
	founding := b.found(1)
	other := raft.Configuration{Members: [raft.MaxMembers]raft.Member{{ID: 9, Incarnation: 1}}, Voters: 1}
	b.refused(b.ask(func(tag uint32) { b.CheckAndBootstrap(tag, &raft.Identity{Cluster: 8, Self: other.Members[0]}, &other) }), embedded.Reason(raft.NotEmpty))
	if r := b.node.Join(&raft.Identity{Cluster: 7, Self: raft.Member{ID: 5, Incarnation: 1}}); r.Code != raft.NotEmpty {
		t.Errorf("it joins: %v", r.Code)
	}
	a, s := b.answer(founding), b.status()
	if a.Outcome != embedded.Done || s.Identity != (raft.Identity{Cluster: 7, Self: b.member}) || s.Configuration.Members[0] != b.member {
		t.Errorf("it gets outcome %d (%v), is %v and founds %v", a.Outcome, a.Reason, s.Identity, s.Configuration)
	}
}

// The store was erased, and an operator joins it under its old identity. As a
// voter it could then elect a leader that lacks entries it has acknowledged.
func TestABoardThatHasForgottenItsLogCannotJoinAsWhoItWas(t *testing.T) {
	for seed := range uint64(50) {
		p := newSeededCluster(t, seed, 3, 3)
		leader := p.leader()
		erased, lagging := p.boards[leader.number%3], p.boards[(leader.number+1)%3]
		p.isolate(lagging, true)
		leader.write("a", "1")
		erased.powerCut()
		erased.store.Wipe()
		leader.powerCut()
		p.isolate(lagging, false)
		erased.empty = true
		erased.powerUp()
		enter := func(m raft.Member) uint32 {
			return erased.ask(func(tag uint32) { erased.CheckAndJoin(tag, &raft.Identity{Cluster: 7, Self: m}) })
		}
		erased.refused(enter(erased.member), embedded.MemberExists)
		if a := erased.answer(enter(raft.Member{ID: erased.member.ID, Incarnation: 99})); a.Outcome != embedded.Done {
			t.Errorf("it can't join as another: %v", a.Reason)
		}
		if p.run(10 * timeout); lagging.status().Role == raft.Leader {
			t.Error("a board leads that lacks what was acknowledged")
		}
	}
}
