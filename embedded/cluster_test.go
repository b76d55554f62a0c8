package embedded_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

const (
	timeout = raft.Instant(lockstep.ElectionTimeout) // the least
	beat    = 60 * millisecond
)

// A testCluster is a cluster of boards that run the bank machine.
type testCluster struct {
	*lockstep.Cluster
	t      testing.TB
	random *rand.Rand
	boards []*testServer
}

// A testServer is a board with its client.
type testServer struct {
	*board
	testCluster *testCluster
	member      raft.Member
	bank        *bank.Machine
	on          bool
	answers     map[uint32]embedded.Answer
	tag         uint32
	ignores     raft.MessageKind // or 0
}

// Receive implements [lockstep.Server].
func (b *testServer) Receive(frame []byte) {
	if raft.MessageKind(frame[5]) != b.ignores {
		b.node.Receive(frame)
	}
}

// newTestCluster creates boards and bootstraps the first few. The rest are
// powered on without an identity.
func newTestCluster(t testing.TB, boards, founders int) *testCluster {
	return newSeededCluster(t, 1, boards, founders)
}

// newSeededCluster creates a test cluster from a seed.
func newSeededCluster(t testing.TB, seed uint64, boards, founders int) *testCluster {
	p := &testCluster{t: t, random: rand.New(rand.NewPCG(seed, 1))}
	p.Cluster = lockstep.New(boards, seed, func(c *lockstep.Cluster, number int, seed uint64) lockstep.Server {
		s := &testServer{board: newBoard(c, number, seed), testCluster: p, member: raft.Member{ID: raft.ID(number), Incarnation: 1}, on: true}
		s.machine = func() statemachine.Machine { s.bank = new(bank.Machine); return s.bank }
		s.client, s.answers, s.empty = s, map[uint32]embedded.Answer{}, number > founders
		p.boards = append(p.boards, s)
		return s
	})
	p.must(p.Found(founders))
	return p
}

func (p *testCluster) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *testCluster) configuration(voters int) (c raft.Configuration) {
	for i := range voters {
		c.Members[i] = p.boards[i].member
		c.Voters |= 1 << i
	}
	return c
}

// powerCut ends a board's program, with all that is not in its store.
func (b *testServer) powerCut() {
	b.testCluster.t.Helper()
	b.on = false
	b.testCluster.must(b.testCluster.Crash(b.number))
}

// powerUp starts it again.
func (b *testServer) powerUp() {
	b.testCluster.t.Helper()
	b.on = true
	b.testCluster.must(b.testCluster.Restart(b.number))
}

// Answered implements [embedded.Client].
func (b *testServer) Answered(a *embedded.Answer) {
	if _, twice := b.answers[a.Tag]; twice {
		b.testCluster.t.Errorf("request %d of board %d is answered twice", a.Tag, b.number)
	}
	answer := *a
	answer.Body = slices.Clone(a.Body)
	b.answers[a.Tag] = answer
}

// isolate cuts a board off, or heals its links.
func (p *testCluster) isolate(b *testServer, off bool) {
	change := p.Heal
	if off {
		change = p.Cut
	}
	for _, other := range p.boards {
		p.must(errors.Join(change(b.number, other.number), change(other.number, b.number)))
	}
}

// run lets time pass.
func (p *testCluster) run(length raft.Instant) {
	p.t.Helper()
	p.must(p.Cluster.Until(p.Now() + length))
}

// until lets time pass until a condition holds.
func (p *testCluster) until(what string, holds func() bool) {
	p.t.Helper()
	for end := p.Now() + 20*timeout; !holds(); p.run(5 * millisecond) {
		if p.Now() > end {
			p.t.Fatalf("after 20 election timeouts it still does not hold that %s", what)
		}
	}
}

func (b *testServer) status() (s embedded.Status) {
	b.Status(&s)
	return s
}

// leader waits for a board that leads, and that most of the boards follow.
func (p *testCluster) leader() *testServer {
	p.t.Helper()
	var leader *testServer
	p.until("a leader is elected", func() bool {
		follow := map[raft.Member]int{}
		for _, b := range p.boards {
			if b.on {
				follow[b.status().Leader]++
			}
		}
		for _, b := range p.boards {
			if s := b.status(); b.on && s.Role == raft.Leader && 2*follow[b.member] > len(p.boards) {
				leader = b
				return true
			}
		}
		return false
	})
	return leader
}

// ask makes a request, by a new tag.
func (b *testServer) ask(request func(tag uint32)) uint32 {
	b.tag++
	request(b.tag)
	b.testCluster.must(b.Wake())
	return b.tag
}

// propose proposes that a value be set.
func (b *testServer) propose(name, value string) uint32 {
	var command [bank.CommandBytes]byte
	n := bank.PutSet(command[:], []byte(name), []byte(value))
	return b.ask(func(tag uint32) { b.Propose(tag, command[:n]) })
}

// write sets a value, again if the log was full: then it has been compacted.
func (b *testServer) write(name, value string) {
	b.testCluster.t.Helper()
	tag := b.propose(name, value)
	for range 2 {
		if b.answer(tag).Reason != embedded.Reason(raft.NoRoom) {
			break
		}
		tag = b.propose(name, value)
	}
	b.expect(tag, value)
}

func (b *testServer) read(mode raft.ReadMode, name string) uint32 {
	var question [bank.CommandBytes]byte
	n := bank.PutGet(question[:], []byte(name))
	return b.ask(func(tag uint32) { b.Read(tag, mode, question[:n]) })
}

// answer waits for the answer to a request.
func (b *testServer) answer(tag uint32) embedded.Answer {
	b.testCluster.t.Helper()
	b.testCluster.until("the request is answered", func() bool { _, ok := b.answers[tag]; return ok })
	return b.answers[tag]
}

// expect fails unless an answer is done, with a value.
func (b *testServer) expect(tag uint32, value string) {
	b.testCluster.t.Helper()
	a := b.answer(tag)
	if outcome, held := bank.ParseResponse(a.Body); a.Outcome != embedded.Done || outcome != bank.Done || string(held) != value {
		b.testCluster.t.Errorf("board %d: the answer is %d (%v), %v with %q; want %q", b.number, a.Outcome, a.Reason, outcome, held, value)
	}
}

// refused fails unless an answer is a refusal for a reason.
func (b *testServer) refused(tag uint32, reason embedded.Reason) {
	b.testCluster.t.Helper()
	if a := b.answer(tag); a.Outcome != embedded.Refused || a.Reason != reason {
		b.testCluster.t.Errorf("board %d: the answer is %d (%v), want a refusal: %v", b.number, a.Outcome, a.Reason, reason)
	}
}

// held is a value as a board's own machine has it.
func (b *testServer) held(name string) string {
	var question [bank.CommandBytes]byte
	_, held := bank.ParseResponse(b.bank.Query(question[:bank.PutGet(question[:], []byte(name))]))
	return string(held)
}
