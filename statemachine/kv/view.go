package kv

import "iter"

// A View is the read-only contents of a [Store] at one revision, as returned by [Store.View]. It never changes, stays
// valid for as long as you keep it, and is safe for concurrent use. Copying a View is cheap.
type View struct {
	root     *node
	revision uint64
	items    int
	// bytes is the total length of all keys and values.
	bytes uint64
	// digest is the sum of the records' digests.
	digest uint64
	expiry expiry
}

// Revision returns the revision of the last change that the view contains, or 0 if there has been no change.
func (v View) Revision() uint64 { return v.revision }

// Items returns the number of keys in the view.
func (v View) Items() int { return v.items }

// Get returns the item with the given key, and reports whether the key exists. The caller must not modify the item's
// Value.
func (v View) Get(key string) (Item, bool) {
	if r, found := v.root.find(key); found {
		return r.item(), true
	}
	return Item{}, false
}

// Range returns an iterator over the items whose keys are at least from and less than to, in byte order. An empty
// string leaves that end of the range open. The caller must not modify the items' values.
func (v View) Range(from, to string) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		v.root.ascend(from, to, func(r record) bool { return yield(r.item()) })
	}
}

// PrefixEnd returns the end of the range of keys that begin with prefix. This iterates over those keys:
//
//	view.Range(prefix, kv.PrefixEnd(prefix))
//
// The result is the smallest string that is greater than all keys with the prefix. If there is no such string, because
// prefix is empty or has only 0xff bytes, the result is empty, which leaves the range open.
func PrefixEnd(prefix string) string {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1})
		}
	}
	return ""
}
