package spec

// A Configuration says whose votes and acknowledgements count (§4).
type Configuration struct {
	// Voters are counted: the new ones, where a change is under way.
	Voters Set
	// Outgoing are the old voters of a joint configuration (§4.3), else empty.
	Outgoing Set
	// Learners receive the log and are not counted (§4.2.1).
	Learners Set
}

// isQuorum reports whether a set may decide: more than half of the voters and, in
// a joint configuration, of the outgoing ones as well (§4.3).
func (c *Configuration) isQuorum(set Set) bool {
	return set.isMajorityOf(c.Voters) && (c.Outgoing == 0 || set.isMajorityOf(c.Outgoing))
}

// counted returns the servers that a quorum is made of.
func (c *Configuration) counted() Set { return c.Voters.union(c.Outgoing) }

// leadsTo reports whether another configuration may follow. Voters change only by
// way of a joint configuration, in which the old ones count as well: so any two
// configurations that follow one another share a voter in every two quorums.
// Learners come and go, but with the end of a joint configuration nothing else
// changes.
func (c *Configuration) leadsTo(next *Configuration) bool {
	switch {
	case next.Voters == 0 || next.Voters.overlaps(next.Learners):
		return false
	case c.Outgoing != 0:
		return next.Voters == c.Voters && next.Learners == c.Learners && next.Outgoing == 0
	case next.Outgoing != 0:
		return next.Outgoing == c.Voters && next.Voters != c.Voters
	}
	return next.Voters == c.Voters
}
