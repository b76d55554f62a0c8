package behaviourhash

import "github.com/driftless-raft/driftless/raft"

// probe steps a copy of the server's node with inputs close to its state. These reach
// boundary cases that a running cluster seldom produces.
func (s *server) probe() {
	n := *s.driver.Node()
	now := s.Now()
	in := s.input(&n, now)
	var out raft.Effects
	for range 1 + s.below(3) {
		if !s.oneIn(3) { // else the same again
			now += raft.Instant(s.below(2) * s.below(150) * millisecond)
			in = s.input(&n, now)
		}
		n.Step(now, in, &out)
		s.effects(&out)
		s.node(&n)
	}
}

// near returns one of the numbers, or a value close to it.
func (w *simulation) near(numbers ...uint64) uint64 {
	n := numbers[w.below(len(numbers))]
	switch w.below(8) {
	case 0:
		return n + 1
	case 1:
		return n - min(n, 1)
	case 2:
		return n + uint64(w.below(4))
	}
	return n
}

// input returns a random input.
func (s *server) input(n *raft.Node, now raft.Instant) *raft.Input {
	in := &raft.Input{Room: s.Room(), Jitter: s.Jitter(s.settings.ElectionTimeout)}
	commit, last := uint64(n.Commit()), uint64(n.Last())
	if s.oneIn(6) {
		in.Room = raft.Room{Entries: uint32(s.below(2) * s.below(12)), Bytes: uint32(s.below(40)), Damaged: raft.Index(uint64(s.below(2)) * s.near(commit, last))}
	}
	configuration, _ := n.Configuration()
	in.Peer = configuration.Members[s.below(len(s.servers))]
	in.Configuration = *configuration
	one, other := s.below(16), s.below(16)
	in.Configuration.Voters ^= raft.MemberSet(one & other)
	if s.oneIn(16) { // more members than there are slots
		c := &in.Configuration
		c.Voters = configuration.Voters & (configuration.Voters - 1)
		for slot := range c.Members {
			if c.Voters>>slot&1 == 0 {
				c.Members[slot].ID = raft.ID(10 + slot)
				c.Learners |= 1 << slot
			}
		}
	}
	in.Index = raft.Index(s.near(commit, last, 0))
	in.Snapshot = raft.Snapshot{
		Index: raft.Index(s.near(commit, last)), Term: raft.Term(s.near(uint64(n.Term()))), Size: uint64(s.below(9)),
		ConfigurationIndex: raft.Index(s.below(3)), Configuration: *configuration,
	}
	kinds := [...]raft.InputKind{
		raft.Tick, raft.Propose, raft.Change, raft.Transfer, raft.Read, raft.EntriesSent, raft.Compact, raft.SnapshotChecked, raft.Failed,
	}
	if at := s.below(3 * len(kinds)); at < len(kinds) {
		in.Kind, in.Count, in.Bytes = kinds[at], uint32(s.below(4)), uint32(s.below(30))
		in.Mode, in.Code, in.Intact = raft.ReadMode(s.below(3)), raft.StorageFailed, !s.oneIn(4)
		return in
	}
	in.Kind = raft.Receive
	in.Message = s.message(n, now)
	in.Snapshot.Index, in.Snapshot.Term = in.Message.Index, in.Message.LogTerm
	return in
}

// message returns a random message, or an altered copy of one in flight to the node.
func (s *server) message(n *raft.Node, now raft.Instant) raft.Message {
	term, commit, last := uint64(n.Term()), uint64(n.Commit()), uint64(n.Last())
	m := raft.Message{
		Kind: raft.MessageKind(1 + s.below(15)), Cluster: cluster, From: s.servers[s.below(len(s.servers))].member, To: n.Self(),
		Term: raft.Term(s.near(term, term, term+1)), Index: raft.Index(s.near(commit, last)), LogTerm: raft.Term(s.near(term, term-min(term, 1))),
		EntryTerm: raft.Term(s.near(term)), Commit: raft.Index(s.near(commit, last)), Round: s.near(1, 2, 20), Offset: uint64(s.below(9)),
		Bytes: uint32(s.below(5)), Stamp: now - raft.Instant(s.below(100)*millisecond),
		Reject: s.oneIn(3), Full: s.oneIn(4), Force: s.oneIn(3), Probe: s.oneIn(2), Configured: s.oneIn(8),
	}
	m.Last = m.Index + raft.Index(s.below(4))
	for _, p := range s.inFlight {
		if p.message.To == n.Self() && s.oneIn(4) {
			m = p.message
			s.alter(&m)
			break
		}
	}
	return m
}

// alter changes one thing about a message, or nothing.
func (w *simulation) alter(m *raft.Message) {
	switch w.below(16) {
	case 0:
		m.Term = raft.Term(w.near(uint64(m.Term)))
	case 1:
		m.Index = raft.Index(w.near(uint64(m.Index)))
	case 2:
		m.LogTerm = raft.Term(w.near(uint64(m.LogTerm)))
	case 3:
		m.Last = raft.Index(w.near(uint64(m.Last)))
	case 4:
		m.EntryTerm = raft.Term(w.near(uint64(m.EntryTerm)))
	case 5:
		m.Commit = raft.Index(w.near(uint64(m.Commit)))
	case 6:
		m.Round = w.near(m.Round)
	case 7:
		m.Offset = w.near(m.Offset)
	case 8:
		m.Cluster++
	case 9:
		m.To.Incarnation++
	case 10:
		m.From = w.servers[w.below(len(w.servers))].member
	case 11:
		m.Reject = !m.Reject
	case 12:
		m.Full = !m.Full
	case 13:
		m.Bytes = uint32(w.near(uint64(m.Bytes)))
	}
}

// deliverCorrupted alters a message or its payload, and delivers it.
func (s *server) deliverCorrupted() {
	p := s.take()
	if p == nil {
		return
	}
	if s = s.servers[p.message.To.ID-1]; !s.up {
		return
	}
	m, payload := p.message, p.payload
	if s.oneIn(8) {
		s.refusal(s.driver.Receive(&m, nil))
		s.applyCommitted()
		return
	}
	switch s.below(6) {
	case 0:
		payload.Entries = payload.Entries[:len(payload.Entries)/2]
	case 1:
		payload = raft.Payload{}
	case 2:
		m.Last += raft.MaxBatch + 1
	case 3:
		if len(payload.Entries) > 0 {
			payload.Entries[0].Term++
		}
	default:
		s.alter(&m)
	}
	s.refusal(s.driver.Receive(&m, &payload))
	s.applyCommitted()
}
