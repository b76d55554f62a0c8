package explore

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

// A logPrefix is the ID of a log from its first entry up to some index. Two logs match up
// to an index exactly if they have the same prefix there. Zero is the empty log.
type logPrefix uint32

// logPrefixes interns all prefixes seen so far, as a tree.
type logPrefixes struct {
	known interner
	nodes slab[prefixNode]
}

// A prefixNode is the last entry of a prefix.
type prefixNode struct {
	parent logPrefix
	index  uint32 // the index of the entry
	entry  storedEntry
}

// extend is the prefix with one more entry.
func (c *logPrefixes) extend(before logPrefix, r *storedEntry) logPrefix {
	var key [24]byte
	binary.LittleEndian.PutUint32(key[0:], uint32(before))
	binary.LittleEndian.PutUint64(key[4:], uint64(r.term))
	key[12], key[13] = byte(r.kind)+1, r.value
	binary.LittleEndian.PutUint16(key[14:], uint16(r.configuration.voters))
	binary.LittleEndian.PutUint16(key[16:], uint16(r.configuration.outgoing))
	binary.LittleEndian.PutUint16(key[18:], uint16(r.configuration.learners))
	id, fresh := c.known.intern(key[:])
	if fresh {
		c.nodes.push(prefixNode{parent: before, index: c.lastIndex(before) + 1, entry: *r})
	}
	return logPrefix(id)
}

func (c *logPrefixes) of(a logPrefix) *prefixNode { return c.nodes.at(int(a - 1)) }

// lastIndex is the index of the prefix's last entry.
func (c *logPrefixes) lastIndex(a logPrefix) uint32 {
	if a == 0 {
		return 0
	}
	return c.of(a).index
}

// term is the term of the prefix's last entry.
func (c *logPrefixes) term(a logPrefix) raft.Term {
	if a == 0 {
		return 0
	}
	return c.of(a).entry.term
}

// upTo is the prefix up to an index, which must not be beyond its last.
func (c *logPrefixes) upTo(a logPrefix, index uint32) logPrefix {
	for c.lastIndex(a) > index {
		a = c.of(a).parent
	}
	return a
}

// holds reports whether a log holds a prefix.
func (c *logPrefixes) holds(log, a logPrefix) bool {
	return c.lastIndex(log) >= c.lastIndex(a) && c.upTo(log, c.lastIndex(a)) == a
}

// match reports whether two logs that have an entry of the same index and term
// agree up to it (Log Matching, §3.5).
func (c *logPrefixes) match(a, b logPrefix) bool {
	index := min(c.lastIndex(a), c.lastIndex(b))
	a, b = c.upTo(a, index), c.upTo(b, index)
	for a != b {
		if c.of(a).entry.term == c.of(b).entry.term {
			return false
		}
		a, b = c.of(a).parent, c.of(b).parent
	}
	return true
}

func (c *logPrefixes) bytes() uint64 { return c.known.bytes() + c.nodes.bytes() }
