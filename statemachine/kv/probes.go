package kv

import "github.com/driftless-raft/driftless/internal/probe"

func init() {
	if probe.Enabled {
		probe.ViewOf = func(store any) any {
			s, _ := store.(*Store)
			return s.view
		}
	}
}

// probeInvariants has the simulator check the store after a command or a load.
func (s *Store) probeInvariants(loaded bool) {
	// A check reads all keys, so a larger store is checked only at some revisions.
	const alwaysUpTo, otherwiseEvery = 32, 16
	if !loaded && s.view.items > alwaysUpTo && s.view.revision%otherwiseEvery != 0 {
		return
	}
	probe.Observe(func(o probe.Observer) {
		v, e, h := &s.view, &s.view.expiry, &s.history
		items, bytes := probeTree(o, v.root)
		o.Invariant(items == v.items && bytes == v.bytes, "a view counts its items and their bytes")
		expiring, _ := probeTree(o, e.byKey)
		deadlines, _ := probeTree(o, e.byDeadline)
		o.Invariant(expiring == e.count && deadlines == e.count, "each key that expires has one deadline")
		o.Invariant(e.count > 0 || e.clock == 0, "the clock is 0 while no key expires")
		e.byKey.ascend("", "", func(r record) bool {
			_, stored := v.root.find(r.key())
			_, ordered := e.byDeadline.find(deadlineKey(r.revision(), r.key()))
			o.Invariant(stored && ordered, "a deadline belongs to an item, and is in both trees")
			return true
		})
		o.Invariant(h.last == v.revision && h.last-h.oldest <= uint64(h.most), "the history ends with the last change")
	})
}

func probeTree(o probe.Observer, root *node) (records int, bytes uint64) {
	last := ""
	root.ascend("", "", func(r record) bool {
		_, found := root.find(r.key())
		o.Invariant(found && r.key() > last, "a tree's keys rise, and its branches lead to each")
		records, bytes, last = records+1, bytes+r.size(), r.key()
		return true
	})
	return records, bytes
}
