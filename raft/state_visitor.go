package raft

// Visitor reads or writes a node's state, one number at a time. A visitor that saves a state returns each value
// unchanged, and a visitor that loads a state returns the saved value instead.
type Visitor interface {
	// Visit receives the value of a field, and returns the field's new value. For a field that is an array, element
	// says which element is meant. The number of a field keeps its meaning in all releases.
	Visit(field, element int, value uint64) uint64
}

// Fields passes all of the node's state to a visitor. Load a state only into a zero Node. Recordings of a node's steps
// (package trace) and the model checker (package internal/sim/explore) save states in this way, so that they do not depend on
// the node's memory layout.
//
// The fields in each list below have consecutive numbers. Add a new field at the end of a list, or in a new list.
// Replace a removed field with a dummy variable, so that the later fields keep their numbers.
func (n *Node) Fields(v Visitor) {
	s := &n.settings
	l := &n.leadership
	e := &n.election
	h := &n.heartbeat
	w := &n.writes
	r := &n.incoming
	visit(v, 0, 0, []*uint32{
		&s.MaxMessageBytes, &s.MaxInflightBytes, &s.MaxUncommittedBytes, &s.ChunkBytes, &s.Reserve, &s.MaxClockErrorPPM,
		&n.uncommitted.releasedBytes, &n.uncommitted.totalBytes, &s.ChunksInFlight,
	})
	visit(v, 16, 0, []*Index{
		&n.commit, &n.log.base, &n.log.last, &n.uncommitted.released, &w.durable, &n.compaction.through, &l.termStart, &n.reads.index,
		&n.config.index, &n.previousConfig.index,
	})
	visit(v, 32, 0, []*uint64{
		&n.cluster, &n.compaction.write, &r.offset, &l.removalRound, &w.issued, &w.persisted, &w.hardState, &h.round, &h.confirmed,
		&n.reads.request, &n.reads.answered,
	})
	visit(v, 48, 0, []*Instant{
		&n.now, &e.noVoteBefore, &e.leaderContact, &e.deadline, &h.deadline, &n.transferDeadline, &w.pendingSince,
		&h.roundStart, &n.reads.requestedAt, &n.reads.freshAt,
	})
	visit(v, 64, 0, []*MemberSet{
		&n.selfSlot, &e.requestsOwed, &e.votes, &l.commitOwed, &l.entriesOwed, &l.heartbeatOwed, &l.readReplyOwed, &l.timeoutNowOwed,
		&e.preVotes, &l.unfit,
	})
	visit(v, 80, 0, []*Duration{&s.ElectionTimeout, &s.Heartbeat, &e.timeout, &s.StallTimeout})
	visit(v, 88, 0, []*Term{&n.term, &n.log.baseTerm})
	visit(v, 92, 0, []*uint8{(*uint8)(&n.role), (*uint8)(&n.stopCode)})
	visit(v, 94, 0, []*uint16{&r.attempt})
	visit(v, 95, 0, []*uint8{(*uint8)(&e.succession)})
	visitFlags(v, 96, 0, []*bool{
		&s.LeaseReads, &n.logFull, &e.forced, &r.active, &r.checking, &l.timeoutNowSent, &l.readWaiting, &l.removed,
		&n.reads.inFlight, &n.reads.requestOwed, &n.reads.queued, &l.fetching, &e.retrying, &e.leaderHasLeases,
	})
	visitMembers(v, 112, 0, []*Member{&n.self, &n.leader, &n.vote, &l.transferTarget, &r.from})
	n.config.visit(v, 128)
	n.previousConfig.visit(v, 132)
	n.snapshot.visit(v, 136)
	r.snapshot.visit(v, 148)
	visitQueue(v, 160, 0, &n.log.count, n.log.first[:], n.log.term[:])
	visitQueue(v, 163, 0, &n.uncommitted.count, n.uncommitted.index[:], n.uncommitted.total[:])
	visitQueue(v, 166, 0, &w.count, w.number[:], w.last[:])
	for slot := range n.peers {
		p := &n.peers[slot]
		visit(v, 176, slot, []*uint64{&h.echoedRound[slot], &p.readRequest, &p.readRound, &p.sentInRound, &h.echoedStart[slot]})
		visit(v, 181, slot, []*Instant{&p.lastContact})
		p.visit(v, slot)
	}
}

// Fields passes the node's state to a visitor, followed by the driver's own progress, such as the applied index and the
// number of the last durable write. It returns the messages that are waiting for their writes to become durable. The
// visitor sees only how many there are, so a caller that saves or loads a state must copy them from or into the
// returned slice.
func (d *Driver) Fields(v Visitor) []Message {
	d.node.Fields(v)
	visit(v, 224, 0, []*uint64{(*uint64)(&d.applied), &d.durable, (*uint64)(&d.jitter)})
	visit(v, 227, 0, []*Code{&d.failure})
	visitFlags(v, 228, 0, []*bool{&d.wantsSnapshot, &d.checkOwed})
	d.held.count = int32(min(v.Visit(230, 0, uint64(d.held.count)), maxHeld))
	return d.held.messages[:d.held.count]
}

func (p *peer) visit(v Visitor, slot int) {
	visitMembers(v, 192, slot, []*Member{&p.member})
	visit(v, 193, slot, []*Index{&p.match, &p.next, &p.commitSent})
	visit(v, 196, slot, []*uint64{&p.snapshotOffset})
	visit(v, 197, slot, []*uint32{&p.inflightBytes})
	visit(v, 198, slot, []*uint16{&p.attempt})
	visit(v, 199, slot, []*sendMode{&p.mode})
	visitFlags(v, 200, slot, []*bool{&p.paused, &p.full, &p.oneAtATime, &p.pace.idle, &p.pace.keepsUp})
	visit(v, 205, slot, []*uint16{&p.pace.waited, &p.pace.took})
	visit(v, 207, slot, []*Index{&p.pace.goal})
	visitQueue(v, 208, slot, &p.count, p.size[:], p.last[:])
}

func (s *Snapshot) visit(v Visitor, first int) {
	visit(v, first, 0, []*Index{&s.Index, &s.ConfigurationIndex})
	visit(v, first+2, 0, []*uint64{(*uint64)(&s.Term), &s.Digest, &s.Size})
	s.Configuration.visit(v, first+5)
}

func (c *Configuration) visit(v Visitor, first int) {
	visit(v, first, 0, []*MemberSet{&c.Voters, &c.Outgoing, &c.Learners})
	for slot := range c.Members {
		visitMembers(v, first+3, slot, []*Member{&c.Members[slot]})
	}
}

// number is the type of a numeric field.
type number interface {
	~uint8 | ~uint16 | ~uint32 | ~uint64
}

// visit passes fields to the visitor, numbered consecutively from first, and stores the values that the visitor
// returns.
func visit[T number](v Visitor, first, element int, fields []*T) {
	for i, at := range fields {
		*at = T(v.Visit(first+i, element, uint64(*at)))
	}
}

// visitFlags visits each flag as 0 or 1.
func visitFlags(v Visitor, first, element int, flags []*bool) {
	for i, at := range flags {
		bit := uint64(0)
		if *at {
			bit = 1
		}
		*at = v.Visit(first+i, element, bit) != 0
	}
}

// visitMembers visits each member as one number, with the ID in the low 32 bits and the incarnation in the high 32
// bits.
func visitMembers(v Visitor, first, element int, members []*Member) {
	for i, at := range members {
		both := v.Visit(first+i, element, uint64(at.ID)|uint64(at.Incarnation)<<32)
		*at = Member{ID(both), uint32(both >> 32)}
	}
}

// visitQueue visits a queue of two parallel arrays: first the queue's length, and then its elements, oldest first.
func visitQueue[C, A, B number](v Visitor, field, element int, count *C, a []A, b []B) {
	*count = min(C(v.Visit(field, element, uint64(*count))), C(len(a)))
	for i := C(0); i < *count; i++ {
		visit(v, field+1, element<<8|int(i), []*A{&a[i]})
		visit(v, field+2, element<<8|int(i), []*B{&b[i]})
	}
}
