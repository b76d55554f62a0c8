package explore

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A state of the cluster is a row of words: each server's state; each link's packets; the
// delayed packets, which may arrive at any time or never; the committed log; each term's
// leader; the spent budgets. All but the last two are IDs of interned values.
type state []uint32

// stateLayout says where the words of a state are.
type stateLayout struct {
	nodes, delayed, commits, leaders, spent, width int
}

func layoutOf(nodes int) stateLayout {
	s := stateLayout{nodes: nodes}
	s.delayed = nodes + nodes*(nodes-1)
	s.commits, s.leaders, s.spent, s.width = s.delayed+1, s.delayed+2, s.delayed+4, s.delayed+6
	return s
}

// link is the word of the link between two servers.
func (s *stateLayout) link(from, to int) int {
	if to > from {
		to--
	}
	return s.nodes + from*(s.nodes-1) + to
}

func (s state) wide(at int) uint64       { return uint64(s[at]) | uint64(s[at+1])<<32 }
func (s state) setWide(at int, w uint64) { s[at], s[at+1] = uint32(w), uint32(w>>32) }

// A serverSummary caches the frequently used properties of a server's state.
type serverSummary struct {
	log, durableLog logPrefix // with and without pending writes
	applied         logPrefix
	hash            uint32 // equal for servers that differ only by name
	role            raft.Role
	protectsLeader  bool
	takesHint       bool // it follows a leader that it trusts
	pending         uint8
	snapshot        uint8 // the index of the newest
	vote            uint8 // a server ID, or 0
	leader          uint8 // a server ID, or 0
	mayCampaign     bool  // its election timer may fire
}

// A commit is a committed log prefix, with the term that committed it. Leader
// Completeness needs that term.
type commit struct {
	before uint32
	prefix logPrefix
	term   raft.Term
}

// An outcome is the result of one server's step.
type outcome struct {
	next      uint32 // the server's state
	first     uint32 // of the packets sent
	count     uint16
	won       uint8 // the term
	committed uint8 // in the term
	quorum    membership
	failure   uint32 // its number, or 0
}

// A stateSpace holds all server states, packets and link contents seen so far.
type stateSpace struct {
	budgets [resources]int // the limit for each resource
	stateLayout
	server    *server
	servers   interner
	summaries slab[serverSummary]
	packets   packets
	queues    queues
	prefixes  logPrefixes

	steps    intMap // server state and input → position in outcomes, plus one
	outcomes slab[outcome]
	sent     slab[uint32]
	failures []string

	successors  intMap // of a commitment, by prefix and term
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

// internServer returns the ID of the loaded server's state.
func (space *stateSpace) internServer() uint32 {
	id, fresh := space.servers.intern(space.server.encode())
	if fresh {
		space.summaries.push(space.server.summarize())
	}
	return id
}

// summarize is the summary of the state that the server is in.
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

// step returns the outcome of an input to a server in a state. Outcomes are memoized.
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

// internCommit returns the ID of a commit that follows another.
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

// bytes is the memory that the state space takes.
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
