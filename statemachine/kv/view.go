package kv

import "iter"

// View is the store as it was at one revision. It may be kept for as long as it is
// wanted, and used by any number of goroutines.
type View struct {
	root     *node
	revision uint64
	items    int
	bytes    uint64 // of keys and values
	digest   uint64 // the sum of the records' digests
	expiry   expiry
}

// Revision is that of the last change the view holds; 0 before the first.
func (v View) Revision() uint64 { return v.revision }

// Items is how many there are.
func (v View) Items() int { return v.items }

// Get is the item of a key.
func (v View) Get(key string) (Item, bool) {
	if r, found := v.root.find(key); found {
		return r.item(), true
	}
	return Item{}, false
}

// Range goes through the items from one key up to another, itself not included, in
// the order of the keys' bytes. An empty key is no bound.
func (v View) Range(from, to string) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		v.root.ascend(from, to, func(r record) bool { return yield(r.item()) })
	}
}

// PrefixEnd is the first key after all that begin with a prefix: View.Range(prefix,
// PrefixEnd(prefix)) goes through those. It is empty, which is no bound, if there is
// no such key.
func PrefixEnd(prefix string) string {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1})
		}
	}
	return ""
}
