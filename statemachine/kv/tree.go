package kv

import (
	"slices"
	"strings"
)

const (
	fanOut = 32         // records or branches of a node, at most
	few    = fanOut / 4 // with these or less a node is joined to a neighbour, if both fit into one
)

// A node is the root of a B+tree: leaves hold the records, and the other nodes lead to them. A view shares
// its nodes with the store. So the store changes only those nodes that it has made since the last view, in its
// present epoch, and copies others first.
type node struct {
	epoch    uint64
	branches []branch // nil in a leaf
	leaf
}

// A branch leads to the records from a key on, up to the next branch. The first has no key: it is for all that
// are smaller.
type branch struct {
	from  string
	below *node
}

// branchTo returns the branch that leads to a key.
func (n *node) branchTo(key string) int {
	after, exact := slices.BinarySearchFunc(n.branches[1:], key, func(b branch, key string) int { return strings.Compare(b.from, key) })
	if exact {
		after++
	}
	return after
}

// find is the record of a key, if there is one.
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

// ascend calls yield with the records from one key up to another, itself not included;
// an empty one is no bound. It returns false when yield has.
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

// mutable is the node itself, or a copy that may be changed in this epoch.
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

// with is the tree with a record, in place of the one that has its key.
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

// put adds a record to a node that may be changed. If there was no place for it, the greater half of the node
// is in another one then, which the returned branch leads to.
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

// split divides the elements of a full node, and an added one, between two nodes. Keys that only rise leave full nodes behind.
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

// separator returns a short key that is greater than those of a leaf, and no greater than those of the next.
func separator(left, right *leaf) string {
	before, after := left.at(left.count-1).key(), right.at(0).key()
	same := 0
	for same < len(before) && before[same] == after[same] {
		same++
	}
	return strings.Clone(after[:same+1])
}

// without is the tree without a key that it has.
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

// remove takes a key that it has out of a node that may be changed.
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

// join makes one node of a branch's and the one before it, if both fit.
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
