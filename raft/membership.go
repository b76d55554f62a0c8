package raft

// useConfiguration switches to a configuration as soon as its entry is in the log, whether or not the entry is
// committed (§4.1). The node remembers the previous configuration, in case the entry is truncated.
func (n *Node) useConfiguration(c *Configuration, index Index) {
	n.previousConfig = n.config
	// The previous configuration must be committed, because a leader appends no new configuration before then.
	n.learnCommit(n.previousConfig.index)
	n.config = configEntry{index, *c}
	n.selfSlot = n.config.Find(n.self)
}

// rollBackConfiguration returns to the previous configuration if a truncation removes the newest configuration's entry
// (§4.1). The parameter from is the first index that is removed. The previous configuration is committed, so the node
// never has to go back further.
func (n *Node) rollBackConfiguration(from Index) {
	if n.config.index >= from {
		n.config = n.previousConfig
		n.selfSlot = n.config.Find(n.self)
	}
}

// changeConfiguration starts a membership change (§4.3). Only one change may be in progress at a time.
//
// The leader must also have committed an entry from its own term. Until then, another server may hold an uncommitted
// change of an earlier leader that this leader has never seen, and could still be elected with it. Each leader would
// then have made a change without knowing of the other change (Ongaro's July 2015 correction of §4.1).
func (n *Node) changeConfiguration(in *Input, out *Effects) {
	code := OK
	switch {
	case n.role != Leader:
		code = NotLeader
	case n.leadership.transferTarget != (Member{}) || n.leadership.removed:
		code = Transferring
	case n.commit < n.leadership.termStart:
		code = TermNotCommitted
	case n.config.index > n.commit || n.config.Outgoing != 0:
		code = ChangePending
	case in.Configuration.Outgoing != 0 || !in.Configuration.wellFormed():
		code = BadConfiguration
	case n.uncommitted.count == maxUncommitted:
		code = TooMuchUncommitted
	case !n.hasRoom(in, 1, 0):
		code = NoRoom
	}
	if code != OK {
		n.refuse(code, out)
		return
	}
	next := n.config.Configuration
	if refusal := n.assignSlots(&in.Configuration, &next); refusal.Code != OK {
		out.Refusal = refusal
		return
	}
	// A configuration takes effect at once. If too few of its voters are alive to form a quorum, the cluster could
	// commit nothing more, not even a change back to the old configuration.
	if !next.Quorum(n.responsive()) {
		n.refuse(NoQuorum, out)
		return
	}
	n.appendConfiguration(&next, out)
}

// responsive returns the result of inContact, without the peers that have acknowledged neither an entry nor a heartbeat
// in this term. A new leader only presumes that such peers are alive (see [Node.resetPeer]).
func (n *Node) responsive() MemberSet {
	set := n.inContact()
	for rest := set &^ n.selfSlot; rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); n.peers[slot].match == 0 && n.heartbeat.echoedStart[slot] == 0 {
			set &^= 1 << slot
		}
	}
	return set
}

// assignSlots turns next, a copy of the current configuration, into a configuration with the wanted voters and
// learners. Existing members keep their slots, and new members take free slots. If the voters change, the result is a
// joint configuration, in which neither the old nor the new voters can decide alone (§4.3). Learners count for no
// quorum, so a change of learners needs no joint phase (§4.2.1).
func (n *Node) assignSlots(wanted, next *Configuration) Refusal {
	current := &n.config.Configuration
	next.Voters = 0
	next.Learners = 0
	taken := current.AllMembers()
	for rest := wanted.AllMembers(); rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		m := wanted.Members[slot]
		bit := current.Find(m)
		if bit == 0 {
			bit = ^taken & (taken + 1) // Adding 1 carries into the lowest zero bit, which is the lowest free slot.
			if bit == 0 || bit.lowest() >= MaxMembers {
				return Refusal{Code: NoSlot, Node: m.ID}
			}
			taken |= bit
			next.Members[bit.lowest()] = m
		}
		if wanted.Voters>>slot&1 == 0 {
			next.Learners |= bit
			continue
		}
		next.Voters |= bit
		if current.Voters&bit == 0 && !n.caughtUp(bit) {
			return Refusal{Code: NotCaughtUp, Node: m.ID}
		}
	}
	if next.Voters != current.Voters {
		next.Outgoing = current.Voters
	}
	return Refusal{}
}

// caughtUp reports whether a member, given as a set of one slot, is a learner that can become a voter without stalling
// the cluster (§4.2.1). The learner must be in contact with the leader, and must either have all committed entries or
// be storing new entries about as fast as the leader appends them (see [pace]).
func (n *Node) caughtUp(bit MemberSet) bool {
	p := &n.peers[bit.lowest()]
	return n.config.Learners&bit != 0 && n.inContact()&bit != 0 && (p.match >= n.commit || (p.pace.keepsUp && !p.full))
}

// appendConfiguration appends a configuration to the log and uses it from now on.
func (n *Node) appendConfiguration(next *Configuration, out *Effects) {
	before := n.config.AllMembers()
	n.useConfiguration(next, n.log.last+1)
	n.append(n.log.last+1, n.term, ConfigurationChange, 0, out)
	for added := n.config.AllMembers() &^ before; added != 0; added &= added - 1 {
		n.resetPeer(added.lowest())
	}
	n.leadership.entriesOwed |= n.peerSlots()
}

// configurationCommitted continues a membership change once the newest configuration is committed. The leader leaves a
// joint configuration automatically (§4.3). If the leader is no longer a voter after that, it starts a heartbeat round
// that tells its peers of the commit, and stepDownIfRemoved makes it step down once a quorum has echoed that round.
func (n *Node) configurationCommitted(out *Effects) {
	if n.config.index > n.commit {
		return
	}
	if n.config.Outgoing != 0 {
		switch {
		case n.logFull: // The next heartbeat timeout tries again to leave the joint configuration.
			n.makeRoom(out)
		case out.AppendFirst == 0: // A step can append only once, so one that has appended leaves this to a later step.
			n.leaveJoint(out)
		}
		return
	}
	if n.config.Voters&n.selfSlot == 0 && !n.leadership.removed {
		n.leadership.removed = true
		n.beginRound()
		n.leadership.removalRound = n.heartbeat.round
	}
}

// leaveJoint ends a joint configuration. It appends C_new, the configuration without the outgoing voters, and frees the
// slots of the members that have left.
func (n *Node) leaveJoint(out *Effects) {
	next := n.config.Configuration
	next.Outgoing = 0
	gone := n.config.AllMembers() &^ next.AllMembers()
	for ; gone != 0; gone &= gone - 1 {
		next.Members[gone.lowest()] = Member{}
	}
	n.appendConfiguration(&next, out)
}

// stepDownIfRemoved makes a leader that has removed itself step down, once a quorum of the remaining voters has echoed
// the heartbeat round that announces the commit (§4.2.2). The leader sends TimeoutNow to the voter with the highest
// match index, so that the cluster need not wait for an election timeout.
func (n *Node) stepDownIfRemoved(in *Input, out *Effects) {
	l := &n.leadership
	if !l.removed || n.heartbeat.confirmed < l.removalRound {
		return
	}
	best := n.config.Voters.lowest()
	for rest := n.config.Voters; rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); n.peers[slot].match > n.peers[best].match {
			best = slot
		}
	}
	if out.canSendTo(n.peers[best].member) {
		n.send(TimeoutNow, n.peers[best].member, out)
	}
	n.becomeFollower(n.term, Member{}, in, out)
}
