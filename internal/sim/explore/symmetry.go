package explore

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// An idPermutation permutes server IDs, for symmetry reduction. If two states differ only in IDs, so do their
// successors, provided that no server's behaviour depends on IDs. TestEveryStepIsTheSameWithPermutedServerIDs checks
// this assumption on several small state spaces.
type idPermutation struct {
	space     *stateSpace
	orders    [][]uint8      // all permutations; each maps a server's slot to its new slot
	servers   []slab[uint32] // for each permutation, maps the ID of a server's state to the ID of the renamed state
	packets   []slab[uint32] // for each permutation, maps the ID of a packet to the ID of the renamed packet
	queues    []slab[uint32] // for each permutation, maps the ID of a queue to the ID of the renamed queue
	candidate state
	best      state
}

func newIDPermutation(space *stateSpace) *idPermutation {
	p := &idPermutation{space: space, candidate: make(state, space.width), best: make(state, space.width)}
	permute(make([]uint8, 0, space.nodes), space.nodes, &p.orders)
	p.servers = make([]slab[uint32], len(p.orders))
	p.packets = make([]slab[uint32], len(p.orders))
	p.queues = make([]slab[uint32], len(p.orders))
	return p
}

// permute appends all permutations of 0 to n-1 that start with begin, in lexicographic order, so the identity comes
// first.
func permute(begin []uint8, n int, into *[][]uint8) {
	if len(begin) == n {
		*into = append(*into, slices.Clone(begin))
		return
	}
	for i := range uint8(n) {
		if !slices.Contains(begin, i) {
			permute(append(begin, i), n, into)
		}
	}
}

// canonical renames a state's servers so that all states that differ only in IDs become equal: it chooses the renaming
// that gives the lexicographically smallest state. To save time, it tries only the permutations that sort the servers
// by serverSummary.hash, which does not depend on IDs.
func (p *idPermutation) canonical(s state) {
	n := p.space.nodes
	var hashes [nodesMax]uint32
	for i := range n {
		hashes[i] = p.space.summary(s, i).hash
	}
	found := false
	for o, order := range p.orders {
		if !sortsHashes(order, hashes[:n]) {
			continue
		}
		p.rename(s, o, p.candidate)
		if !found || slices.Compare(p.candidate, p.best) < 0 {
			found = true
			p.candidate, p.best = p.best, p.candidate
		}
	}
	copy(s, p.best)
}

// sortsHashes reports whether a permutation puts the hashes in ascending order.
func sortsHashes(order []uint8, hashes []uint32) bool {
	var placed [nodesMax]uint32
	for i, to := range order {
		placed[to] = hashes[i]
	}
	return slices.IsSorted(placed[:len(order)])
}

// rename writes state s to into, with the IDs permuted by permutation number o.
func (p *idPermutation) rename(s state, o int, into state) {
	space := p.space
	order := p.orders[o]
	copy(into, s)
	if o == 0 {
		return
	}
	for i, to := range order {
		into[to] = p.server(o, s[i])
		for j, other := range order {
			if i != j {
				into[space.link(int(to), int(other))] = uint32(p.queue(o, queue(s[space.link(i, j)]), false))
			}
		}
	}
	into[space.delayed] = uint32(p.queue(o, queue(s[space.delayed]), true))
	leaders := s.wide(space.leaders)
	renamed := uint64(0)
	for shift := 0; leaders>>shift != 0; shift += 3 {
		if leader := leaders >> shift & 7; leader != 0 {
			renamed |= uint64(order[leader-1]+1) << shift
		}
	}
	into.setWide(space.leaders, renamed)
}

// memo returns the cached result for an ID, and calls compute if there is none.
func memo(known *slab[uint32], id uint32, compute func() uint32) uint32 {
	for known.length <= int(id) {
		known.push(0)
	}
	if is := *known.at(int(id)); is != 0 {
		return is
	}
	is := compute()
	*known.at(int(id)) = is
	return is
}

// server returns the ID of a server's state after permutation number o.
func (p *idPermutation) server(o int, id uint32) uint32 {
	return memo(&p.servers[o], id, func() uint32 {
		s := p.space.server
		s.decode(p.space.servers.of(id))
		s.rename(p.orders[o])
		return p.space.internServer()
	})
}

// queue returns the ID of a queue after permutation number o. If sorted is true, the queue is a multiset, which must be
// sorted again because its packets get new IDs.
func (p *idPermutation) queue(o int, q queue, sorted bool) queue {
	if q == 0 {
		return 0
	}
	if sorted {
		c := *p.space.queues.of(q)
		return p.space.queues.put(p.queue(o, c.rest, true), p.packet(o, c.first))
	}
	return queue(memo(&p.queues[o], uint32(q), func() uint32 {
		c := *p.space.queues.of(q)
		return uint32(p.space.queues.cons(p.packet(o, c.first), p.queue(o, c.rest, false)))
	}))
}

// packet returns the ID of a packet after permutation number o.
func (p *idPermutation) packet(o int, id uint32) uint32 {
	return memo(&p.packets[o], id, func() uint32 {
		loaded := p.space.packets.load(id)
		order := p.orders[o]
		loaded.message.From = renamed(loaded.message.From, order)
		loaded.message.To = renamed(loaded.message.To, order)
		for i := range loaded.entries[:loaded.count] {
			loaded.entries[i].configuration.rename(order)
		}
		loaded.snapshot.configuration.rename(order)
		return p.space.packets.add()
	})
}

func renamed(m raft.Member, order []uint8) raft.Member {
	if m.ID != 0 {
		m.ID = raft.ID(order[m.ID-1] + 1)
	}
	return m
}

func renamedSlots(set raft.MemberSet, order []uint8) raft.MemberSet {
	other := raft.MemberSet(0)
	for slot, to := range order {
		other |= set >> slot & 1 << to
	}
	return other
}

func (m *membership) rename(order []uint8) {
	m.voters = renamedSlots(m.voters, order)
	m.outgoing = renamedSlots(m.outgoing, order)
	m.learners = renamedSlots(m.learners, order)
}

func (c *diskContents) rename(order []uint8) {
	c.hard.Vote = renamed(c.hard.Vote, order)
	for i := range c.entries {
		c.entries[i].configuration.rename(order)
	}
	c.snapshot.configuration.rename(order)
	c.staged.configuration.rename(order)
}

// rename permutes all server IDs in the server's state, including its own ID.
func (s *server) rename(order []uint8) {
	s.fields.rename(order)
	for i := range s.held {
		m := &s.held[i]
		m.From = renamed(m.From, order)
		m.To = renamed(m.To, order)
	}
	s.sortHeld()
	s.disk.self = renamed(s.disk.self, order)
	for i := range s.disk.pending + 1 {
		s.disk.versions[i].rename(order)
	}
	s.load()
}

// rename moves the elements of per-slot fields to their new slots, and permutes the IDs in all members and sets of
// slots.
func (d *driverState) rename(order []uint8) {
	for i, field := range fieldsBySlot {
		elements := d.of(field)
		each := len(elements) / nodesMax
		old := slices.Clone(elements)
		for slot, to := range order {
			copy(elements[int(to)*each:], old[slot*each:(slot+1)*each])
		}
		if i < 5 {
			renameMembers(elements, order)
		}
	}
	renameMembers(d[fieldRanges[fieldsMember[0]].from:fieldRanges[fieldsMember[1]+1].from], order)
	for _, fields := range fieldsSlots {
		for field := fields[0]; field <= fields[1]; field++ {
			*d.at(field) = uint64(renamedSlots(raft.MemberSet(*d.at(field)), order))
		}
	}
}

// renameMembers permutes the IDs of members that are encoded as words, with the ID in the low 32 bits and the
// incarnation in the high 32 bits.
func renameMembers(members []uint64, order []uint8) {
	for i, m := range members {
		if id := uint32(m); id != 0 {
			members[i] = m>>32<<32 | uint64(order[id-1]+1)
		}
	}
}

func (p *idPermutation) bytes() uint64 {
	total := uint64(0)
	for o := range p.orders {
		total += p.servers[o].bytes() + p.packets[o].bytes() + p.queues[o].bytes()
	}
	return total
}
