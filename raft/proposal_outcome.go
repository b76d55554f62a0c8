package raft

// Fate is the outcome of a proposal.
type Fate uint8

// The fates. Committed and Superseded are final; Unknown does not become known
// by waiting. Unless it was Superseded, a command that is proposed again may be applied twice.
const (
	// Pending: the outcome is still open. It stays open if the proposer stops waiting:
	// the entry may commit later, under another leader.
	Pending Fate = iota
	// Committed: the entry is committed.
	Committed
	// Superseded: an entry from another term is committed at its index. Removal from this
	// node's log is not enough: another node may still commit the entry.
	Superseded
	// Unknown: the index was compacted or replaced by a snapshot, so its term is no
	// longer known. Or the term is 0, in which nothing is proposed.
	Unknown
)

// Fate returns the outcome of the one entry that an accepted proposal has put at an index in a term.
// For other arguments it means nothing. The results of a refused proposal, and zero values, are never Committed.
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
