// Package membership counts quorums and lists members, without relying on how the core does it.
package membership

import (
	"math/bits"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/trace"
)

// IsQuorum reports whether a set is a majority of the voters and, in a joint
// configuration, of the outgoing voters (§4.3).
func IsQuorum(set raft.MemberSet, c *raft.Configuration) bool {
	return Majority(set, c.Voters) && (c.Outgoing == 0 || Majority(set, c.Outgoing))
}

// Majority reports whether a set holds more than half of some slots.
func Majority(set, of raft.MemberSet) bool {
	return 2*bits.OnesCount16(uint16(set&of)) > bits.OnesCount16(uint16(of))
}

// SameSlots reports whether two sets hold the same members in the same slots.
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

// Describe shows a configuration by the ids of its members, in braces.
func Describe(c *raft.Configuration) string { return "{" + trace.MembersOf(c) + "}" }

// FirstSlot is the lowest slot in a set that is not empty.
func FirstSlot(s raft.MemberSet) int { return bits.TrailingZeros16(uint16(s)) }
