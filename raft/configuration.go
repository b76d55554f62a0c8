package raft

// MemberSet is a set of members as a bit mask: bit i stands for the member at index i (its slot) of
// [Configuration.Members].
type MemberSet uint16

// count is the number of slots in the set.
func (s MemberSet) count() int {
	n := 0
	for ; s != 0; s &= s - 1 {
		n++
	}
	return n
}

// lowest is the set's lowest slot; the set must not be empty.
func (s MemberSet) lowest() int {
	i := 0
	for s&1 == 0 {
		s >>= 1
		i++
	}
	return i
}

// isMajorityOf reports whether s holds more than half of voters. An empty set of voters
// has no majority.
func (s MemberSet) isMajorityOf(voters MemberSet) bool {
	return 2*(s&voters).count() > voters.count()
}

// Configuration lists the cluster's members and their roles (§4). A member keeps its slot
// until it is removed. The padding is left to the compiler, as in [Message].
type Configuration struct {
	Members [MaxMembers]Member
	// Voters count for elections and commitment. In a joint configuration they are C_new.
	Voters MemberSet
	// Outgoing is C_old in a joint configuration (§4.3), and empty otherwise.
	Outgoing MemberSet
	// Learners receive the log but count for no quorum (§4.2.1).
	Learners MemberSet
}

// AllMembers is the set of all slots in use. Inlining would cost 112 bytes of a board's
// flash.
//
//go:noinline
func (c *Configuration) AllMembers() MemberSet { return c.Voters | c.Outgoing | c.Learners }

// Quorum reports whether set holds a majority of the voters and, in a joint
// configuration, also of the outgoing voters (§4.3).
func (c *Configuration) Quorum(set MemberSet) bool {
	return set.isMajorityOf(c.Voters) && (c.Outgoing == 0 || set.isMajorityOf(c.Outgoing))
}

// quorumValue takes one value per slot, such as the match index, and returns the highest
// that a quorum has reached.
func (c *Configuration) quorumValue(values *[MaxMembers]uint64) uint64 {
	highest := uint64(0)
	for rest := c.allVoters(); rest != 0; rest &= rest - 1 {
		value := values[rest.lowest()]
		set := MemberSet(0)
		if value <= highest {
			continue
		}
		for others := c.allVoters(); others != 0; others &= others - 1 {
			if slot := others.lowest(); values[slot] >= value {
				set |= 1 << slot
			}
		}
		if c.Quorum(set) {
			highest = value
		}
	}
	return highest
}

// Find returns the set that holds only the member's slot, or the empty set if it is not a
// member.
func (c *Configuration) Find(m Member) MemberSet {
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); c.Members[slot] == m {
			return 1 << slot
		}
	}
	return 0
}

// allVoters is the set of voters in C_new or C_old.
func (c *Configuration) allVoters() MemberSet { return c.Voters | c.Outgoing }

// wellFormed reports whether there are voters, every member has an ID, and no ID appears
// twice among the new voters and the learners.
func (c *Configuration) wellFormed() bool {
	if c.Voters == 0 || c.Voters&c.Learners != 0 || c.AllMembers()>>(MaxMembers-1)>>1 != 0 {
		return false
	}
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		if c.Members[slot].ID == 0 {
			return false
		}
		for others := rest & (rest - 1); others != 0; others &= others - 1 {
			other := others.lowest()
			if c.Members[slot] == c.Members[other] {
				return false
			}
			both := MemberSet(1<<slot | 1<<other)
			if c.Members[slot].ID == c.Members[other].ID && (c.Voters|c.Learners)&both == both {
				return false
			}
		}
	}
	return true
}

// configEntry is a configuration and the index of its log entry.
type configEntry struct {
	index Index
	Configuration
}
