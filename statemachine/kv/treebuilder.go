package kv

// A builder builds a tree of full nodes from records that arrive in key order, as they do in a snapshot.
type builder struct {
	epoch uint64
	// path holds the rightmost node at each height, beginning with the leaf.
	path []*node
	// pending holds the records for the next leaf.
	pending []record
	// small is the memory of the small records in pending. It is reused for each leaf.
	small []byte
}

// allocate returns memory for the next record.
func (b *builder) allocate(bytes int) []byte {
	if bytes > smallBytesMax {
		return make([]byte, bytes)
	}
	if b.small == nil {
		b.small = make([]byte, fanOut*smallBytesMax)
	}
	return b.small[len(b.pending)*smallBytesMax:][:bytes]
}

// add appends a record whose memory came from allocate. Its key must be greater than all earlier keys.
func (b *builder) add(r record) {
	b.pending = append(b.pending, r)
	if len(b.pending) == fanOut {
		b.addLeaf()
	}
}

// addLeaf moves the pending records into the tree.
func (b *builder) addLeaf() {
	next := &node{epoch: b.epoch, leaf: pack(b.pending, 0)}
	b.pending = b.pending[:0]
	if len(b.path) == 0 {
		b.path = []*node{next}
		return
	}
	b.grow(0, branch{separator(&b.path[0].leaf, &next.leaf), next})
}

// grow appends a node at the given height, and adds parent nodes as needed.
func (b *builder) grow(height int, next branch) {
	above := height + 1
	if above == len(b.path) {
		b.path = append(b.path, &node{epoch: b.epoch, branches: append(make([]branch, 0, fanOut), branch{below: b.path[height]})})
	}
	b.path[height] = next.below
	if len(b.path[above].branches) == fanOut {
		b.grow(above, branch{next.from, &node{epoch: b.epoch, branches: make([]branch, 0, fanOut)}})
		next.from = ""
	}
	b.path[above].branches = append(b.path[above].branches, next)
}

// tree completes the tree and returns its root, or nil if no record was added.
func (b *builder) tree() *node {
	if len(b.pending) > 0 {
		b.addLeaf()
	}
	if len(b.path) == 0 {
		return nil
	}
	return b.path[len(b.path)-1]
}
