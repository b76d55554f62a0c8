package explore

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A state is the state of the whole cluster as a row of words. In order, the words hold:
//
//   - each server's state,
//   - the packets on each link,
//   - the delayed packets, which may arrive at any time or never,
//   - the committed log, as a value of type commit,
//   - the leader of each term, in three bits per term (two words),
//   - how much of each budget has been used (a budgetUse, two words).
//
// All but the last two items are IDs of interned values.
type state []uint32

// A stateLayout holds the position of each part of a state, counted in words.
type stateLayout struct {
	nodes   int // the number of servers, which is also the position of the first link
	delayed int
	commits int
	leaders int
	spent   int
	width   int // the number of words in a state
}

func layoutOf(nodes int) stateLayout {
	s := stateLayout{nodes: nodes}
	s.delayed = nodes + nodes*(nodes-1)
	s.commits = s.delayed + 1
	s.leaders = s.delayed + 2
	s.spent = s.delayed + 4
	s.width = s.delayed + 6
	return s
}

// link returns the position in a state of the link from one server to another.
func (s *stateLayout) link(from, to int) int {
	if to > from {
		to--
	}
	return s.nodes + from*(s.nodes-1) + to
}

// wide reads a 64-bit value from two consecutive words.
func (s state) wide(at int) uint64 { return uint64(s[at]) | uint64(s[at+1])<<32 }

// setWide stores a 64-bit value in two consecutive words.
func (s state) setWide(at int, w uint64) {
	s[at] = uint32(w)
	s[at+1] = uint32(w >> 32)
}

// A serverSummary caches the frequently used properties of a server's state.
type serverSummary struct {
	log, durableLog logPrefix // the log with and without the pending writes
	applied         logPrefix
	hash            uint32 // a hash that ignores server IDs, by which symmetry reduction sorts the servers
	role            raft.Role
	protectsLeader  bool  // the server does not lead, and may refuse votes because it has just started or heard from a leader
	takesHint       bool  // the server follows a leader, and is not already acting on a hint that the leader is gone
	pending         uint8 // the number of pending writes
	snapshot        uint8 // the index of the latest snapshot
	vote            uint8 // the ID of the server that got this server's vote, or 0
	leader          uint8 // the ID of the leader that this server knows, or 0
	mayCampaign     bool  // the server's election timer may fire
}

// A commit is a committed log prefix, with the term in which it was committed. The check of Leader Completeness needs
// the term, because a leader must hold only what was committed in earlier terms.
type commit struct {
	before uint32 // the ID of the commit of the previous entry
	prefix logPrefix
	term   raft.Term
}

// An outcome is the result of one server's step.
type outcome struct {
	next      uint32     // the ID of the server's next state
	first     uint32     // the position in stateSpace.sent of the first packet that the step sent
	count     uint16     // the number of packets sent
	won       uint8      // the term whose election the server won, or 0
	committed uint8      // the server's term if it advanced the commit index as leader, or 0
	quorum    membership // the configuration under which the server committed
	failure   uint32     // the position in stateSpace.failures plus one, or 0 if no invariant was violated
}

// A stateSpace holds all server states, packets and link contents seen so far, and computes the transitions between the
// states of the cluster.
type stateSpace struct {
	budgets [resources]int // how many events of each kind a history may contain
	stateLayout
	server    *server
	servers   interner
	summaries slab[serverSummary]
	packets   packets
	queues    queues
	prefixes  logPrefixes

	steps    intMap // maps a server state and an input to a position in outcomes, plus one
	outcomes slab[outcome]
	sent     slab[uint32] // the IDs of the packets that the outcomes sent
	failures []string

	successors  intMap // maps a commit, the next prefix and its term to the ID of the next commit
	commitments slab[commit]

	renaming *idPermutation // nil without symmetry reduction
}

// newStateSpace returns a new state space and its initial state.
func newStateSpace(o *Options) (*stateSpace, state, error) {
	space := &stateSpace{stateLayout: layoutOf(o.Nodes)}
	space.budgets = budgetsOf(o)
	space.commitments.push(commit{})
	server, first, err := newServer(o, &space.prefixes, &space.packets)
	if err != nil {
		return nil, nil, err
	}
	space.server = server
	initial := make(state, space.width)
	for i := range first {
		server.decode(first[i])
		initial[i] = space.internServer()
	}
	if o.Symmetry {
		space.renaming = newIDPermutation(space)
	}
	return space, initial, nil
}

// internServer interns the state that is currently loaded in space.server, and returns the state's ID.
func (space *stateSpace) internServer() uint32 {
	id, fresh := space.servers.intern(space.server.encode())
	if fresh {
		space.summaries.push(space.server.summarize())
	}
	return id
}

// summarize returns the summary of the server's current state.
func (s *server) summarize() serverSummary {
	n := s.driver.Node()
	c, _ := n.Configuration()
	m := serverSummary{
		log: s.disk.latest().prefix(s.prefixes), durableLog: s.disk.persisted().prefix(s.prefixes), applied: s.state.applied,
		role: n.Role(), pending: uint8(s.disk.pending), snapshot: uint8(s.disk.latest().snapshot.index),
		vote: uint8(n.Vote().ID), leader: uint8(n.Leader().ID),
		takesHint:      n.Role() == raft.Follower && n.Leader().ID != 0 && *s.fields.at(fieldSuccession) == 0,
		protectsLeader: n.Role() != raft.Leader && (s.instant(fieldLeaderContact) == baseTime || s.instant(fieldNoVoteBefore) != 0),
		mayCampaign:    n.Role() != raft.Leader && n.Deadline() != 1<<64-1,
	}
	features := uint64(n.Role())<<56 | uint64(n.Term())<<48 | uint64(m.pending)<<40
	for _, f := range []bool{m.protectsLeader, m.vote == 0, n.Vote() == n.Self(), m.leader == 0, c.Voters&c.Find(n.Self()) != 0} {
		features <<= 1
		if f {
			features |= 1
		}
	}
	h := mix(features, uint64(m.log)|uint64(m.durableLog)<<32)
	m.hash = uint32(mix(h, uint64(m.applied)))
	return m
}

func (space *stateSpace) summary(s state, server int) *serverSummary {
	return space.summaries.at(int(s[server] - 1))
}

// step returns the outcome of giving an input to the server whose state has the given ID. Outcomes are memoized.
func (space *stateSpace) step(id uint32, in input) *outcome {
	key := uint64(id)<<32 | uint64(in)
	if known := space.steps.get(key); known != 0 {
		return space.outcomes.at(int(known - 1))
	}
	space.server.decode(space.servers.of(id))
	space.server.step(in)
	e := &space.server.event
	o := outcome{
		next: id, first: uint32(space.sent.length), count: uint16(len(space.server.sent)),
		won: uint8(e.won), committed: uint8(e.committed), quorum: e.quorum,
	}
	for _, packet := range space.server.sent {
		space.sent.push(packet)
	}
	if e.failure != "" {
		space.failures = append(space.failures, e.failure)
		o.failure = uint32(len(space.failures))
	} else {
		o.next = space.internServer()
	}
	space.outcomes.push(o)
	space.steps.put(key, uint32(space.outcomes.length))
	return space.outcomes.at(space.outcomes.length - 1)
}

// internCommit returns the ID of the commit which records that log prefix c was committed in the given term. The
// argument before is the ID of the previous entry's commit.
func (space *stateSpace) internCommit(before uint32, c logPrefix, in raft.Term) uint32 {
	key := uint64(before)<<40 | uint64(c)<<8 | uint64(in)
	if known := space.successors.get(key); known != 0 {
		return known
	}
	space.commitments.push(commit{before, c, in})
	id := uint32(space.commitments.length - 1)
	space.successors.put(key, id)
	return id
}

func (space *stateSpace) commitment(id uint32) *commit { return space.commitments.at(int(id)) }

// bytes returns the memory use of the state space.
func (space *stateSpace) bytes() uint64 {
	total := space.servers.bytes() + space.summaries.bytes() + space.packets.bytes() + space.queues.bytes() + space.prefixes.bytes() +
		space.steps.bytes() + space.outcomes.bytes() + space.sent.bytes() + space.successors.bytes() + space.commitments.bytes()
	if space.renaming != nil {
		total += space.renaming.bytes()
	}
	return total
}

// describe formats a server's state.
func (space *stateSpace) describe(s state, server int) string {
	space.server.decode(space.servers.of(s[server]))
	return fmt.Sprintf("server %d: %s", server+1, space.server.describe())
}
