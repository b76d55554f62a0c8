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

// A prefixNode stores a prefix as its last entry and the ID of the prefix before that entry.
type prefixNode struct {
	parent logPrefix
	index  uint32 // the index of the entry
	entry  storedEntry
}

// extend returns the prefix that results from appending an entry to the given prefix.
func (l *logPrefixes) extend(before logPrefix, e *storedEntry) logPrefix {
	var key [24]byte
	binary.LittleEndian.PutUint32(key[0:], uint32(before))
	binary.LittleEndian.PutUint64(key[4:], uint64(e.term))
	key[12] = byte(e.kind) + 1
	key[13] = e.value
	binary.LittleEndian.PutUint16(key[14:], uint16(e.configuration.voters))
	binary.LittleEndian.PutUint16(key[16:], uint16(e.configuration.outgoing))
	binary.LittleEndian.PutUint16(key[18:], uint16(e.configuration.learners))
	id, fresh := l.known.intern(key[:])
	if fresh {
		l.nodes.push(prefixNode{parent: before, index: l.lastIndex(before) + 1, entry: *e})
	}
	return logPrefix(id)
}

func (l *logPrefixes) of(a logPrefix) *prefixNode { return l.nodes.at(int(a - 1)) }

// lastIndex returns the index of the prefix's last entry.
func (l *logPrefixes) lastIndex(a logPrefix) uint32 {
	if a == 0 {
		return 0
	}
	return l.of(a).index
}

// term returns the term of the prefix's last entry.
func (l *logPrefixes) term(a logPrefix) raft.Term {
	if a == 0 {
		return 0
	}
	return l.of(a).entry.term
}

// upTo returns the prefix of a that ends at the given index, or a itself if a is shorter.
func (l *logPrefixes) upTo(a logPrefix, index uint32) logPrefix {
	for l.lastIndex(a) > index {
		a = l.of(a).parent
	}
	return a
}

// holds reports whether a log begins with prefix a.
func (l *logPrefixes) holds(log, a logPrefix) bool {
	return l.lastIndex(log) >= l.lastIndex(a) && l.upTo(log, l.lastIndex(a)) == a
}

// match reports whether two logs satisfy Log Matching (§3.5): if they have an entry with the same index and term, they
// are identical up to that entry.
func (l *logPrefixes) match(a, b logPrefix) bool {
	index := min(l.lastIndex(a), l.lastIndex(b))
	a = l.upTo(a, index)
	b = l.upTo(b, index)
	for a != b {
		if l.of(a).entry.term == l.of(b).entry.term {
			return false
		}
		a = l.of(a).parent
		b = l.of(b).parent
	}
	return true
}

func (l *logPrefixes) bytes() uint64 { return l.known.bytes() + l.nodes.bytes() }
