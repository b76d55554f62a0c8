package raft

// A disk or a link may be slower than the election timeout, and still work. This file tells slow from stalled, by
// comparing members with each other instead of with a timeout. Its rules apply if [Settings.StallTimeout] is set. They
// only decide when something is tried, so safety does not depend on them.

// A pace measures a peer in rounds (§4.2.1). A round ends when the peer has durably stored all that the leader had when
// the round began. Times are counted in heartbeats, which costs nothing for each entry.
type pace struct {
	goal    Index  // that ends the present round
	waited  uint16 // in the present round
	took    uint16 // the last round, or half of what this was before, whichever is more
	idle    bool   // the present round has no entries, so it measures nothing
	keepsUp bool   // the last round was short, or about as long as those before
}

// fitterBy is how many times faster a voter must be for a leader to yield to it. On equal disks, a write that waits for
// a snapshot takes several times as long as others.
const fitterBy = 8

func (n *Node) toleratesSlowness() bool { return n.settings.StallTimeout != 0 }

// measurePeers is called at each heartbeat.
func (n *Node) measurePeers() {
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		p := &n.peers[rest.lowest()]
		p.pace.update(p.match, n.log.last, &n.settings)
	}
}

func (p *pace) update(match, last Index, s *Settings) {
	waited := Duration(p.waited) * s.Heartbeat
	short := waited < s.ElectionTimeout
	stalled := waited >= s.StallTimeout || p.waited == 1<<16-1
	if match < p.goal {
		p.keepsUp = p.keepsUp && (short || p.waited <= p.took)
		if !stalled {
			p.waited++
		}
		return
	}
	if stalled { // an outage says nothing about the peer's pace
		p.took = 0
	} else if !p.idle && p.goal != 0 {
		p.keepsUp = short || (p.waited > p.took/2 && p.waited-p.waited/4 <= p.took)
		p.took = max(p.waited, p.took/2)
	}
	p.idle = last == p.goal
	p.goal = last
	p.waited = 0
}

// Lag is about how long the peer in a slot takes to store what the leader has, in whole heartbeats and up to
// [Settings.StallTimeout]. It is 0 without that setting, for the leader itself, and if the node is not the leader.
func (n *Node) Lag(slot int) Duration {
	if n.role != Leader {
		return 0
	}
	p := &n.peers[slot].pace
	return Duration(max(p.waited, p.took)) * n.settings.Heartbeat
}

// diskWait is for how long the node has waited for its next write to complete.
func (n *Node) diskWait() Duration {
	if n.writes.issued == n.writes.persisted {
		return 0
	}
	return n.since(n.writes.pendingSince)
}

// diskSlow reports whether a write has been pending for an election timeout.
func (n *Node) diskSlow() bool { return n.diskWait() >= n.settings.ElectionTimeout }

// fitterVoters is the set of slots that would lead better, as far as disks go: none while the leader's own is fast, and
// all once it has stalled.
func (n *Node) fitterVoters() MemberSet {
	wait := n.diskWait()
	switch {
	case wait < n.settings.ElectionTimeout:
		return 0
	case wait >= n.settings.StallTimeout:
		return ^MemberSet(0)
	}
	set := MemberSet(0)
	for rest := n.config.Voters & n.inContact() &^ n.selfSlot; rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); !n.peers[slot].full && fitterBy*n.Lag(slot) <= wait {
			set |= 1 << slot
		}
	}
	return set
}

// storingVote reports whether the node should stay out of pre-votes, because its term or vote is not durable yet. An
// election is under way then, and what the node said now would start the next one just as this one ends.
func (n *Node) storingVote() bool {
	return n.toleratesSlowness() && n.writes.persisted < n.writes.hardState
}

// allowForSlowVotes restarts the election timer once the node's term and vote are durable. The other voters may need as
// long for theirs, and may have to finish an earlier write first.
func (n *Node) allowForSlowVotes() {
	if n.leader != (Member{}) {
		return
	}
	due := n.after(n.election.timeout)
	if n.election.succession == takingTurn { // Followers had their hints together, so the vote may well be split.
		due = n.secondTurn()
	}
	n.election.deadline = due + Instant(2*min(n.diskWait(), n.settings.StallTimeout))
}
