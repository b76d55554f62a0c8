package raft

// Fate is the outcome of a proposal.
type Fate uint8

// The outcomes of a proposal. Waiting helps only while the outcome is Pending, because Unknown never turns into
// Committed or Superseded. Proposing a command again is safe after Superseded. After any other outcome, a second
// proposal may cause the command to be applied twice.
const (
	// Pending: the entry's index is not yet known to be committed. Even if the proposer stops waiting, the entry may
	// still be committed later, possibly under another leader.
	Pending Fate = iota
	// Committed: the entry is committed.
	Committed
	// Superseded: an entry from another term is committed at the proposal's index. An entry that has merely been
	// removed from this node's log is still Pending, because another server that has the entry may become leader and
	// commit it.
	Superseded
	// Unknown: the node no longer knows which entry was committed at the index, for example because the entry has been
	// compacted or replaced by a snapshot. A term of 0, in which nothing can be proposed, also gives Unknown.
	Unknown
)

// Fate returns the outcome of a proposed entry, given the index and the term that [Driver.Propose] assigned to the
// entry. For other arguments the result means nothing, except that it is never Committed for zero values or for the
// results of a refused proposal.
func (n *Node) Fate(index Index, term Term) Fate {
	if index > n.commit {
		return Pending
	}
	at, known := n.log.termAt(index)
	switch {
	case !known, term == 0:
		return Unknown
	case at == term:
		return Committed
	}
	return Superseded
}
