package kv

import (
	"slices"
	"strings"
)

const (
	// fanOut is the most records or branches that a node can have.
	fanOut = 32
	// few is the size at or below which a node is merged with a neighbour, if both fit into one node.
	few = fanOut / 4
)

// A node is the root of a copy-on-write B+tree. Leaves hold the records, and inner nodes lead to the leaves. A nil node
// is an empty tree.
//
// A view shares its nodes with the store, and must never see them change. Copying the path to a leaf for every write
// would be slow, so the store counts epochs: each call of [Store.View] begins a new epoch, and each node carries the
// epoch in which it was created. No view can reach a node of the current epoch, so the store changes such a node in
// place. It copies any older node before changing it.
type node struct {
	epoch uint64
	// branches is nil in a leaf.
	branches []branch
	leaf
}

// A branch leads to the records whose keys are at least from, and less than the next branch's from. A node's first
// branch has no key, and leads to all records before the second branch.
type branch struct {
	from  string
	below *node
}

// branchTo returns the position of the branch that leads to a key.
func (n *node) branchTo(key string) int {
	after, exact := slices.BinarySearchFunc(n.branches[1:], key, func(b branch, key string) int { return strings.Compare(b.from, key) })
	if exact {
		after++
	}
	return after
}

// find returns the record with a key, and reports whether it exists.
func (n *node) find(key string) (record, bool) {
	if n == nil {
		return "", false
	}
	for n.branches != nil {
		n = n.branches[n.branchTo(key)].below
	}
	if at, found := n.position(key); found {
		return n.at(at), true
	}
	return "", false
}

// ascend calls yield, in key order, with each record whose key is at least from and less than to. An empty string
// leaves that end of the range open. If yield returns false, ascend stops and returns false.
func (n *node) ascend(from, to string, yield func(record) bool) bool {
	if n == nil {
		return true
	}
	if n.branches != nil {
		for at, b := range n.branches[n.branchTo(from):] {
			if at > 0 && to != "" && b.from >= to {
				return true
			}
			if !b.below.ascend(from, to, yield) {
				return false
			}
		}
		return true
	}
	first, _ := n.position(from)
	for i := first; i < n.count; i++ {
		r := n.at(i)
		if to != "" && r.key() >= to {
			return true
		}
		if !yield(r) {
			return false
		}
	}
	return true
}

// mutable returns a node that may be changed in the given epoch: n itself if it belongs to that epoch, and otherwise a
// copy.
func (n *node) mutable(epoch uint64) *node {
	if n.epoch == epoch {
		return n
	}
	c := &node{epoch: epoch, leaf: n.leaf}
	c.large = slices.Clone(n.large)
	if n.branches != nil {
		c.branches = append(make([]branch, 0, fanOut), n.branches...)
	}
	return c
}

// with inserts a record, replacing any record with the same key, and returns the tree's new root.
func (n *node) with(r record, epoch uint64) *node {
	if n == nil {
		return &node{epoch: epoch, leaf: repack([]record{r})}
	}
	n = n.mutable(epoch)
	if next := n.put(r); next.below != nil {
		return &node{epoch: epoch, branches: append(make([]branch, 0, fanOut), branch{below: n}, next)}
	}
	return n
}

// put inserts a record into a mutable node. If the node overflows, put moves its greater keys to a new node, and
// returns the branch to that node. Otherwise it returns the zero branch.
func (n *node) put(r record) (next branch) {
	key := r.key()
	if n.branches == nil {
		at, found := n.position(key)
		switch {
		case found:
			n.replace(at, r)
		case n.count < fanOut:
			n.insert(at, r)
		default:
			smaller, greater := split(n.appendRecords(make([]record, 0, fanOut)), at, r)
			more := &node{epoch: n.epoch, leaf: repack(greater)}
			n.leaf = repack(smaller)
			next = branch{separator(&n.leaf, &more.leaf), more}
		}
		return next
	}
	at := n.branchTo(key)
	below := n.branches[at].below.mutable(n.epoch)
	n.branches[at].below = below
	added := below.put(r)
	switch {
	case added.below == nil:
	case len(n.branches) < fanOut:
		n.branches = slices.Insert(n.branches, at+1, added)
	default:
		more := &node{epoch: n.epoch}
		n.branches, more.branches = split(n.branches, at+1, added)
		next, more.branches[0].from = branch{more.branches[0].from, more}, ""
	}
	return next
}

// split divides the elements of a full node and one added element between two nodes. An element that is added at the
// end gets the second node to itself, so that increasing keys leave full nodes behind.
func split[T any](full []T, at int, added T) (smaller, greater []T) {
	cut := len(full) / 2
	if at == len(full) {
		cut = at
	}
	greater = append(make([]T, 0, fanOut), full[cut:]...)
	clear(full[cut:])
	smaller = full[:cut]
	if at < cut {
		return slices.Insert(smaller, at, added), greater
	}
	return smaller, slices.Insert(greater, at-cut, added)
}

// separator returns a short key that is greater than every key in left, and no greater than any key in right.
func separator(left, right *leaf) string {
	before, after := left.at(left.count-1).key(), right.at(0).key()
	same := 0
	for same < len(before) && before[same] == after[same] {
		same++
	}
	return strings.Clone(after[:same+1])
}

// without removes a key, which must exist, and returns the tree's new root.
func (n *node) without(key string, epoch uint64) *node {
	n = n.mutable(epoch)
	n.remove(key)
	switch {
	case len(n.branches) == 1:
		return n.branches[0].below
	case n.size() == 0:
		return nil
	}
	return n
}

// remove removes a key, which must exist, from a mutable node.
func (n *node) remove(key string) {
	if n.branches == nil {
		at, _ := n.position(key)
		n.delete(at)
		return
	}
	at := n.branchTo(key)
	below := n.branches[at].below.mutable(n.epoch)
	n.branches[at].below = below
	below.remove(key)
	if below.size() <= few {
		n.join(max(at, 1))
	}
}

func (n *node) size() int { return n.count + len(n.branches) }

// join merges the child at the given position into the child before it, if both fit into one node.
func (n *node) join(at int) {
	if at == len(n.branches) || n.branches[at-1].below.size()+n.branches[at].below.size() > fanOut {
		return
	}
	smaller, greater := n.branches[at-1].below.mutable(n.epoch), n.branches[at].below
	smaller.leaf = repack(greater.appendRecords(smaller.appendRecords(make([]record, 0, fanOut))))
	if greater.branches != nil {
		end := len(smaller.branches)
		smaller.branches = append(smaller.branches, greater.branches...)
		smaller.branches[end].from = n.branches[at].from
	}
	n.branches[at-1].below = smaller
	n.branches = slices.Delete(n.branches, at, at+1)
}
