package embedded_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// foundTogether does what a firmware with built-in founders does on an empty store.
func (b *testServer) foundTogether() uint32 {
	c := b.testCluster.configuration(len(b.testCluster.boards))
	return b.ask(func(tag uint32) { b.AutoBootstrap(tag, &raft.Identity{Cluster: 7, Self: b.member}, &c) })
}

func (b *testServer) wipe() {
	b.powerCut()
	b.store.Wipe()
	b.empty = true
	b.powerUp()
}

func TestFoundersWaitForTheLastOfThem(t *testing.T) {
	for seed := range uint64(20) {
		p := newSeededCluster(t, seed, 3, 0)
		tags := []uint32{p.boards[0].foundTogether(), p.boards[1].foundTogether()}
		p.run(10 * timeout)
		if role := p.boards[0].status().Role; role != raft.Stopped {
			t.Fatalf("without the third founder the first is %v", role)
		}
		for i, tag := range append(tags, p.boards[2].foundTogether()) {
			if a := p.boards[i].answer(tag); a.Outcome != embedded.Done {
				t.Fatalf("seed %d: board %d: %v", seed, i+1, a.Reason)
			}
		}
		p.leader().write("a", "1")
	}
}

// The wiped board and one that has never heard of an election are a majority, and the only
// board that knows better is off. CheckAndBootstrap, which only listens, lets them elect a leader that lacks the entry.
func TestAWipedFounderNeverVotesAgain(t *testing.T) {
	p := newTestCluster(t, 3, 0)
	for _, b := range p.boards {
		b.foundTogether()
	}
	lagging := p.boards[2]
	p.until("the third board has founded", func() bool { return lagging.status().Role == raft.Follower })
	lagging.powerCut()
	leader := p.leader()
	leader.write("a", "1")
	wiped := p.boards[leader.number%2]
	leader.powerCut()
	wiped.wipe()
	lagging.powerUp()
	tag := wiped.foundTogether()
	p.run(20 * timeout)
	if role := wiped.status().Role; role != raft.Stopped {
		t.Fatalf("the wiped board is %v", role)
	}
	leader.powerUp()
	wiped.refused(tag, embedded.ClusterExists)
	p.leader().expect(p.leader().read(raft.Linearizable, "a"), "1")
}

func TestAFounderIgnoresAnswersToOtherQuestions(t *testing.T) {
	p := newTestCluster(t, 2, 0)
	b := p.boards[0]
	b.foundTogether()
	old := raft.Message{Kind: wire.OldCopyCheckReply, Probe: true, Cluster: 7, From: p.boards[1].member, To: b.member, Offset: 12345}
	frame := make([]byte, frameBytes)
	b.Receive(frame[:wire.Encode(&old, &raft.Payload{}, frame)])
	p.run(5 * timeout)
	if role := b.status().Role; role != raft.Stopped {
		t.Errorf("the board is %v", role)
	}
}

func TestAFounderThatWaitsCanBeToldToJoin(t *testing.T) {
	b := newTestCluster(t, 3, 0).boards[0]
	b.foundTogether()
	other := raft.Identity{Cluster: 7, Self: raft.Member{ID: 1, Incarnation: 99}}
	if a := b.answer(b.ask(func(tag uint32) { b.CheckAndJoin(tag, &other) })); a.Outcome != embedded.Done || b.status().Identity != other {
		t.Errorf("the board is %v: %v", b.status().Identity, a.Reason)
	}
}

func TestEveryMemberCanSubmitACommand(t *testing.T) {
	p := newTestCluster(t, 3, 3)
	p.leader()
	p.run(timeout)
	for _, b := range p.boards {
		var command [bank.CommandBytes]byte
		value := string(rune('0' + b.number))
		b.ask(func(uint32) { b.Submit(command[:bank.PutSet(command[:], []byte("a"), []byte(value))]) })
		for _, other := range p.boards {
			p.until("the command is applied", func() bool { return other.held("a") == value })
		}
	}
}

func TestACommandThatARemovedBoardSubmitsIsDropped(t *testing.T) {
	p := newTestCluster(t, 3, 3)
	leader := p.leader()
	p.run(timeout)
	at := (slices.Index(p.boards, leader) + 1) % 3
	removed, c := p.boards[at], p.configuration(3)
	c.Voters, c.Members[at] = c.Voters&^(1<<at), raft.Member{}
	if a := leader.answer(leader.ask(func(tag uint32) { leader.node.Change(tag, &c) })); a.Outcome != embedded.Done {
		t.Fatal(a.Reason)
	}
	p.run(timeout)
	var command [bank.CommandBytes]byte
	removed.ask(func(uint32) { removed.Submit(command[:bank.PutSet(command[:], []byte("a"), []byte("1"))]) })
	p.run(timeout)
	if role := leader.status().Role; role != raft.Leader || leader.held("a") == "1" {
		t.Errorf("the leader is %v, and holds %q", role, leader.held("a"))
	}
}
