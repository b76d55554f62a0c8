package raft

// MemberSet is a set of members, as a bit mask. A member's position in [Configuration.Members] is called its slot, and
// bit i of the mask stands for the member in slot i. So a|b is the union of two sets, a&b is their intersection, a&^b
// is a without b, and 1<<slot is the set of one member.
//
// Subtracting 1 from a mask clears its lowest set bit and sets only bits below that bit, so rest&(rest-1) is rest
// without its lowest slot. This package visits the members of a set with the following loop, which needs no allocation:
//
//	for rest := set; rest != 0; rest &= rest - 1 {
//		slot := rest.lowest()
//		…
//	}
//
// For the set 0b1101, rest is 0b1101, 0b1100 and 0b1000 in turn, and slot is 0, 2 and 3.
type MemberSet uint16

// count is the number of slots in the set.
func (s MemberSet) count() int {
	n := 0
	for ; s != 0; s &= s - 1 { // Each iteration removes the lowest slot.
		n++
	}
	return n
}

// lowest returns the lowest slot in the set, which must not be empty. [MemberSet] explains the loops that use it.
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

// Configuration lists the cluster's members and their roles (§4). A member keeps its slot, which is its position in
// Members, until it is removed. Don't add explicit padding to this struct, because TinyGo would then generate more code
// to copy it (see [Message]).
type Configuration struct {
	Members [MaxMembers]Member
	// Voters are the members that count for elections and commitment. In a joint configuration they are the new voters,
	// which the dissertation calls C_new.
	Voters MemberSet
	// Outgoing holds the old voters, C_old, in a joint configuration (§4.3). It is empty otherwise.
	Outgoing MemberSet
	// Learners receive the log but count for no quorum (§4.2.1).
	Learners MemberSet
}

// AllMembers returns the set of all slots in use. Inlining would cost 112 bytes of a microcontroller's flash.
//
//go:noinline
func (c *Configuration) AllMembers() MemberSet { return c.Voters | c.Outgoing | c.Learners }

// Quorum reports whether set holds a majority of the voters and, in a joint configuration, also a majority of the
// outgoing voters (§4.3).
//
// Servers learn of a change at different times. If a cluster went directly from {S1, S2, S3} to {S1, S2, S3, S4, S5},
// then S1 and S2 could elect a leader under the old configuration, while S3, S4 and S5 elect another leader under the
// new configuration. A joint quorum overlaps with every quorum of either configuration, which rules that out.
func (c *Configuration) Quorum(set MemberSet) bool {
	return set.isMajorityOf(c.Voters) && (c.Outgoing == 0 || set.isMajorityOf(c.Outgoing))
}

// quorumValue takes a value for each slot, such as the match index, and returns the highest value that a quorum has
// reached. For five voters with the values 9, 8, 6, 3 and 0, the result is 6. quorumValue tries each voter's value
// instead of sorting, so that the same code works for joint configurations.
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

// Find returns the set that holds only the slot of m, or the empty set if m is not a member.
func (c *Configuration) Find(m Member) MemberSet {
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); c.Members[slot] == m {
			return 1 << slot
		}
	}
	return 0
}

// allVoters returns the voters, including the outgoing voters of a joint configuration.
func (c *Configuration) allVoters() MemberSet { return c.Voters | c.Outgoing }

// wellFormed reports whether the configuration is valid: it has voters, no voter is also a learner, all slots are below
// MaxMembers, and every member has an ID and only one slot. Two incarnations of one ID are allowed only if one of them
// is merely an outgoing voter, as when a server that has lost its disk is being replaced.
func (c *Configuration) wellFormed() bool {
	if c.Voters == 0 || c.Voters&c.Learners != 0 || c.AllMembers()>>(MaxMembers-1)>>1 != 0 {
		return false
	}
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		if c.Members[slot].ID == 0 {
			return false
		}
		// Compare the member with each member in a higher slot.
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
