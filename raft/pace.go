package raft

// This file holds the rules for slow disks, which are not in the dissertation. A write may take longer than an election
// timeout on a disk that still works, and replacing the leader does not help if all disks are that slow. So the leader
// compares its disk with those of its peers, instead of with a fixed timeout. The rules apply if
// [Settings.StallTimeout] is set. They only decide when an election, a transfer or a promotion is tried, so safety does
// not depend on them.

// A pace measures how fast a peer stores entries, in catch-up rounds (§4.2.1), which are unrelated to heartbeat rounds.
// A round ends when the peer has durably stored all the entries that the leader had when the round began. Times are
// counted in heartbeat intervals, so that measuring adds no work for each entry.
type pace struct {
	goal    Index  // the current catch-up round ends when the peer's match index reaches this index
	waited  uint16 // how many heartbeat intervals the current round has lasted
	took    uint16 // how many heartbeat intervals recent rounds took; a faster round lowers the value by at most half
	idle    bool   // the current round has no new entries, so it says nothing about the peer's speed
	keepsUp bool   // the last round was shorter than an election timeout, or about as long as the rounds before
}

// fitterBy is how many times faster a voter's disk must be before the leader hands over to that voter. The factor is
// high because, even on equal disks, a write that queues behind a snapshot takes several times as long as other writes.
const fitterBy = 8

// toleratesSlowness reports whether the rules for slow disks are enabled.
func (n *Node) toleratesSlowness() bool { return n.settings.StallTimeout != 0 }

// measurePeers updates the pace of every peer. The leader calls it once in each heartbeat interval.
func (n *Node) measurePeers() {
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		p := &n.peers[rest.lowest()]
		p.pace.update(p.match, n.log.last, &n.settings)
	}
}

// update accounts for one more heartbeat interval, given the peer's match index and the leader's last index. If the
// peer has reached p.goal, the next catch-up round begins.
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
	if stalled {
		// A round that lasted this long was an outage, which says nothing about the peer's usual speed.
		p.took = 0
	} else if !p.idle && p.goal != 0 {
		// The peer keeps up if the round was short, or took about as long as earlier rounds. A long round that is much
		// faster than earlier rounds means that the peer is still catching up, and a much slower round means that the
		// peer is falling behind.
		p.keepsUp = short || (p.waited > p.took/2 && p.waited-p.waited/4 <= p.took)
		p.took = max(p.waited, p.took/2)
	}
	p.idle = last == p.goal
	p.goal = last
	p.waited = 0
}

// Lag estimates how long the peer in the given slot takes to store the leader's entries. The result is a whole number
// of heartbeat intervals, and stops growing at about [Settings.StallTimeout]. It is 0 without that setting, for the
// leader's own slot, and if the node is not the leader.
func (n *Node) Lag(slot int) Duration {
	if n.role != Leader {
		return 0
	}
	p := &n.peers[slot].pace
	return Duration(max(p.waited, p.took)) * n.settings.Heartbeat
}

// diskWait returns how long the node has been waiting for its next write to complete, or 0 if no write is pending.
func (n *Node) diskWait() Duration {
	if n.writes.issued == n.writes.persisted {
		return 0
	}
	return n.since(n.writes.pendingSince)
}

// diskSlow reports whether the node has waited for an election timeout for its next write to complete.
func (n *Node) diskSlow() bool { return n.diskWait() >= n.settings.ElectionTimeout }

// handlePeersUnfit records the peers that [Node.fitterVoters] leaves out.
func (n *Node) handlePeersUnfit(in *Input) {
	if n.role == Leader {
		n.leadership.unfit = in.Unfit
	}
}

// fitterVoters returns the voters whose disks are so much faster than the leader's disk that they should lead instead.
// The set is empty until the leader has waited for its disk for an election timeout. If the wait has also reached
// Settings.StallTimeout, which may be 0, any voter is better than the leader, and the set holds every slot.
//
// Either way, the set leaves out the peers that were reported as unfit. A transfer only helps if its target can serve
// clients (§3.10). An unfit server with a fast disk would pass the leadership on at once, and then get it back.
func (n *Node) fitterVoters() MemberSet {
	wait := n.diskWait()
	switch {
	case wait < n.settings.ElectionTimeout:
		return 0
	case wait >= n.settings.StallTimeout:
		return ^n.leadership.unfit
	}
	set := MemberSet(0)
	for rest := n.config.Voters & n.inContact() &^ n.selfSlot &^ n.leadership.unfit; rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); !n.peers[slot].full && fitterBy*n.Lag(slot) <= wait {
			set |= 1 << slot
		}
	}
	return set
}

// blocksFitVoter reports whether the leader's disk has stalled, and only voters that the leader does not hear are fit to
// lead. No transfer can reach them, but the other voters may elect one of them once the leader's heartbeats end.
func (n *Node) blocksFitVoter() bool {
	fit := n.config.Voters &^ n.selfSlot &^ n.leadership.unfit
	return n.leadership.unfit != 0 && fit != 0 && fit&n.inContact() == 0 && n.diskSlow() && n.diskWait() >= n.settings.StallTimeout
}

// storingVote reports whether the rules for slow disks are enabled and the node's term or vote is not durable yet. That
// usually means that an election is under way, so the node answers no pre-vote, and starts none when its election timer
// fires. Its pre-vote messages would be held until the same write completes, and would start the next election just as
// the current election ends.
func (n *Node) storingVote() bool {
	return n.toleratesSlowness() && n.writes.persisted < n.writes.hardState
}

// allowForSlowVotes restarts the election timer once the node's term and vote are durable, unless a leader is known. It
// extends the timeout by twice the time for which the node has just waited for its disk (see [Node.diskWait]), because
// the other voters may need as long to store their votes, and may have to finish an earlier write first.
func (n *Node) allowForSlowVotes() {
	if n.leader != (Member{}) {
		return
	}
	due := n.after(n.election.timeout)
	if n.election.succession == takingTurn {
		// This election began with a hint that the leader is gone (see succession.go). The followers got that hint at
		// about the same time, so a split vote is likely. The node therefore campaigns again after about half a
		// heartbeat interval, instead of after a whole election timeout.
		due = n.secondTurn()
	}
	n.election.deadline = due + Instant(2*min(n.diskWait(), n.settings.StallTimeout))
}
