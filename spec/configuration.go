package spec

// A Configuration says whose votes and acknowledgements count (§4).
type Configuration struct {
	// Voters are the servers that count towards a quorum. In a joint configuration, they are the new voters.
	Voters Set
	// Outgoing are the old voters of a joint configuration (§4.3). The set is empty in any other configuration.
	Outgoing Set
	// Learners receive the log and are not counted (§4.2.1).
	Learners Set
}

// isQuorum reports whether a set contains a majority of the voters and, in a joint configuration, also a majority of
// the outgoing voters (§4.3).
func (c *Configuration) isQuorum(set Set) bool {
	return set.isMajorityOf(c.Voters) && (c.Outgoing == 0 || set.isMajorityOf(c.Outgoing))
}

// counted returns the servers that count towards a quorum: the voters and the outgoing voters.
func (c *Configuration) counted() Set { return c.Voters.union(c.Outgoing) }

// leadsTo reports whether next may directly follow this configuration. The voters change only through a joint
// configuration, in which the old voters count too. Any two quorums of consecutive configurations therefore overlap.
// Learners may change in any step except the step that leaves a joint configuration.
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
