// Package membership counts quorums and lists members. It does not use the core's code for quorums, so that a bug in
// that code can't hide from the checks. A "slot" is an index into Configuration.Members.
package membership

import (
	"math/bits"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// IsQuorum reports whether a set is a majority of the voters and, in a joint
// configuration, of the outgoing voters (§4.3).
func IsQuorum(set raft.MemberSet, c *raft.Configuration) bool {
	return Majority(set, c.Voters) && (c.Outgoing == 0 || Majority(set, c.Outgoing))
}

// Majority reports whether set contains more than half of the slots in of.
func Majority(set, of raft.MemberSet) bool {
	return 2*bits.OnesCount16(uint16(set&of)) > bits.OnesCount16(uint16(of))
}

// SameSlots reports whether the set inA of configuration a and the set inB of configuration b consist of the same
// slots, with the same member in each slot.
func SameSlots(a, b *raft.Configuration, inA, inB raft.MemberSet) bool {
	if inA != inB {
		return false
	}
	for rest := inA; rest != 0; rest &= rest - 1 {
		if slot := FirstSlot(rest); a.Members[slot] != b.Members[slot] {
			return false
		}
	}
	return true
}

// Describe formats a configuration as the IDs of its members, in braces.
func Describe(c *raft.Configuration) string { return "{" + trace.MembersOf(c) + "}" }

// FirstSlot returns the lowest slot in a set, which must not be empty.
func FirstSlot(s raft.MemberSet) int { return bits.TrailingZeros16(uint16(s)) }
