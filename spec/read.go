package spec

// A linearizable read (§6.4) may begin at any server. A leader accepts the read, and confirms it once a quorum has
// answered ("echoed") a round of heartbeats that began after the read was accepted. The server at which the read began
// can then serve it.

// BeginRead makes a read arrive at a server. A follower's ReadIndex request to its leader also counts as a read.
func (s *State) BeginRead(i Server, r Read) *Refusal {
	all := s.allReads()
	if r != all.begun+1 {
		return refuse("BeginRead", i, "the next read is %d, not %d", all.begun+1, r)
	}
	s.recordRead(r)
	all.begun = r
	s.read(r).server = i
	if s.audited {
		s.require("all that is committed precedes it", func(e logID) bool {
			return implies(s.committedIn(e) > 0, s.precedes(e, r))
		})
	}
	return nil
}

// AcceptRead makes a leader record its current read index and its latest heartbeat round for a read. The read may have
// begun at any server.
func (s *State) AcceptRead(i Server, r Read) *Refusal {
	v := s.server(i)
	x := s.read(r)
	switch {
	case v.role != Leader:
		return refuse("AcceptRead", i, "its role is %v", v.role)
	case r > s.allReads().begun || x.term != 0:
		return refuse("AcceptRead", i, "read %d has not begun, or is accepted already", r)
	}
	s.recordAccepted(r, v.term)
	x.term = v.term
	x.index = s.readIndex(v)
	x.after = s.rounds(v.term).latest
	x.leased = false
	return nil
}

// readIndex returns an index that covers everything committed up to a leader's term. The leader's commit index does so
// only after an entry of its own term is committed. Until then, the read index is the index of the term's first entry.
func (s *State) readIndex(v *server) Index {
	if s.termOf(v.commit) != v.term {
		return s.last(s.base(v.term)) + 1
	}
	return s.last(v.commit)
}

// SendRound makes a leader send a round of heartbeats, which any server may receive. Sending a round also begins all
// rounds with lower numbers.
func (s *State) SendRound(i Server, round uint64) *Refusal {
	v := s.server(i)
	if v.role != Leader {
		return refuse("SendRound", i, "its role is %v", v.role)
	}
	sent := s.rounds(v.term)
	sent.latest = max(sent.latest, round)
	return nil
}

// EchoRound makes a server answer a heartbeat. The answer shows that the server is still in the leader's term.
func (s *State) EchoRound(i Server, t Term, round uint64) *Refusal {
	v := s.server(i)
	x := s.exchange(t, i)
	switch {
	case v.role != Follower || v.term != t:
		return refuse("EchoRound", i, "it is %v of term %d, and the round of term %d", v.role, v.term, t)
	case round > s.rounds(t).latest:
		return refuse("EchoRound", i, "round %d of term %d has not begun", round, t)
	}
	x.echoes = max(x.echoes, round)
	return nil
}

// HandleEcho makes a leader record that a server has echoed a round.
func (s *State) HandleEcho(i, from Server, round uint64) *Refusal {
	v := s.server(i)
	x := s.exchange(v.term, from)
	if v.role != Leader || round > x.echoes {
		return refuse("HandleEcho", i, "it is %v, or %d has not echoed round %d in term %d", v.role, from, round, v.term)
	}
	x.echo = max(x.echo, round)
	return nil
}

// ConfirmRead makes a leader confirm a read that it has accepted, so that the read can be served. A quorum of the
// leader's current configuration must have echoed a round that began after the read was accepted. For a lease read, a
// quorum must instead have echoed and promised to support a round whose lease had not expired by then. The leader
// counts itself if it is a voter.
func (s *State) ConfirmRead(i Server, r Read) *Refusal {
	v := s.server(i)
	x := s.read(r)
	c := s.configuration(s.newest(v.log))
	echoed := c.counted().filter(func(j Server) bool { return j == i || s.confirms(j, v.term, x) })
	switch {
	case v.role != Leader || v.term != x.term:
		return refuse("ConfirmRead", i, "it is %v, or has not accepted read %d in term %d", v.role, r, v.term)
	case x.leased && !c.isQuorum(echoed):
		return refuse("ConfirmRead", i, "the leases up to round %d had expired, and no quorum supports a later one", x.after)
	case !x.leased && !c.isQuorum(echoed):
		return refuse("ConfirmRead", i, "no quorum has echoed a round after %d", x.after)
	}
	x.confirmed = true
	return nil
}

// confirms reports whether server j counts towards the quorum that confirms a read in term t.
func (s *State) confirms(j Server, t Term, x *read) bool {
	y := s.exchange(t, j)
	return y.echo > x.after && (!x.leased || y.promised > x.after)
}

// ServeRead makes a server answer read r from its committed entries up to index applied. The server relies on the
// confirmation of read by, which is either r or a later read at the same server, so that one request to the leader can
// serve many reads.
func (s *State) ServeRead(i Server, r, by Read, applied Index) *Refusal {
	v := s.server(i)
	x := s.read(by)
	switch {
	case s.read(r).server != i || x.server != i || by < r:
		return refuse("ServeRead", i, "reads %d and %d did not begin there in this order", r, by)
	case !x.confirmed:
		return refuse("ServeRead", i, "no round of heartbeats that began after read %d has confirmed it", by)
	case applied < x.index || applied > s.last(v.commit):
		return refuse("ServeRead", i, "it has applied %d, but the read index is %d and its commit index %d",
			applied, x.index, s.last(v.commit))
	}
	if s.audited {
		s.require("a read sees all that was committed before it began", func(e logID) bool {
			return implies(s.precedes(e, r), s.in(e, s.prefix(v.commit, applied)))
		})
	}
	return nil
}

// ReadIndex makes a leader name the index that a read arriving now must wait for. A deposed leader can take this action
// too. Only [State.ConfirmRead] establishes that no later leader exists.
func (s *State) ReadIndex(i Server, index Index) *Refusal {
	v := s.server(i)
	least := s.readIndex(v)
	if v.role != Leader || index < least {
		return refuse("ReadIndex", i, "it is %v, and a read in term %d must wait for entry %d, not only for %d",
			v.role, v.term, least, index)
	}
	if s.audited {
		s.require("a read waits for all that was committed up to its term", func(e logID) bool {
			return implies(s.committed(e, v.term), s.last(e) <= index)
		})
	}
	return nil
}
