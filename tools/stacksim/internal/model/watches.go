package model

import (
	"slices"
	"sort"
	"strings"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A Watch follows the changes of a prefix.
type Watch struct {
	Name, Prefix string
	// IsExact says that the prefix is a whole key, so that the watch leaves out longer keys.
	IsExact bool
	// Reached is the revision up to which the watcher has all changes.
	Reached uint64
	// Latest, unless 0, is the last revision after which the watch may have begun instead.
	Latest  uint64
	cluster *cluster
}

// Watch begins a watch after a revision of the cluster with a number.
func (m *Model) Watch(name, prefix string, number, after uint64) *Watch {
	w := &Watch{Name: name, Prefix: prefix, Reached: after, cluster: m.present()}
	for _, c := range m.clusters {
		if c.number == number {
			w.cluster = c
		}
	}
	return w
}

// next returns the event that the watcher must get next, which is zero if there is none yet.
func (w *Watch) next() (next Event) {
	events := w.cluster.events
	from := sort.Search(len(events), func(i int) bool { return events[i].Revision > w.Reached })
	for _, e := range events[from:] {
		switch matches := e.Key == w.Prefix || (!w.IsExact && strings.HasPrefix(e.Key, w.Prefix)); {
		case matches && next.Revision != 0:
			return next
		case matches:
			next = e
		}
		if next.Revision != 0 && !e.More {
			break
		}
	}
	next.More = false // The rest of the transaction has other prefixes.
	return next
}

// settle takes in the first sign of where a watch has begun.
func (w *Watch) settle(revision uint64) {
	w.Reached, w.Latest = max(w.Reached, min(w.Latest, revision)), 0
}

// Deliver checks an event.
func (w *Watch) Deliver(got Event) {
	w.settle(got.Revision - 1)
	w.cluster.judge.Evaluate(result.WatchComplete)
	if want := w.next(); got != want {
		rule := result.WatchComplete
		if got.Item == want.Item && got.More != want.More {
			rule = result.AllOrNothing
		}
		w.cluster.judge.Fail(rule, "%s, for %q after revision %d, got %+v instead of %+v", w.Name, w.Prefix, w.Reached, got, want)
	}
	if got.More {
		w.cluster.judge.Evaluate(result.AllOrNothing)
	}
	w.Reached = got.Revision
}

// Progress checks a server's word that it has sent all changes up to a revision.
func (w *Watch) Progress(revision uint64) {
	w.settle(revision)
	next := w.next()
	if next.Revision != 0 && next.Revision <= revision || revision < w.Reached || revision > w.cluster.machine.store.Revision {
		w.cluster.judge.Fail(result.WatchComplete, "%s, for %q after revision %d, is told to continue after %d; next is %+v",
			w.Name, w.Prefix, w.Reached, revision, next)
	}
	w.Reached = revision
}

// Covers reports whether the watcher has all changes of the present cluster up to a revision.
func (w *Watch) Covers(revision uint64) bool {
	latest := *w
	latest.settle(w.Latest)
	next := latest.next()
	return w.cluster == w.cluster.present() && (next.Revision == 0 || next.Revision > revision)
}

// Forgotten checks a watch that has ended because a server lacks its next change. It was connected if it has been
// waiting at a healthy server.
func (w *Watch) Forgotten(connected bool) {
	c := w.cluster
	ofPrefix := *w
	ofPrefix.IsExact = false // A server keeps the place of a watch for one key as if that key were a prefix.
	switch behind := c.machine.store.Revision - w.Reached; {
	case c != c.present() || w.Reached < c.loaded:
	case behind <= uint64(c.settings.Events):
		c.judge.Fail(result.RefusalsTrue, "%s is told that the last %d changes are forgotten", w.Name, behind)
	case connected && ofPrefix.next().Revision == 0:
		c.judge.Fail(result.RefusalsTrue, "%s has ended, though no key with %q has changed", w.Name, w.Prefix)
	}
	c.judge.Exempt(result.WatchForgotten)
}

// Mirrored checks the copy that a mirror has after an earlier one, or nil. The result stands for the new one.
func (m *Model) Mirrored(name, prefix string, before *Watch, got Page) *Watch {
	same := func(a, b Item) bool { return a.Key == b.Key && a.Value == b.Value && a.Revision == b.Revision }
	for _, c := range slices.Backward(m.clusters) {
		// A copy has the revision of its last event, which may lie within a transaction.
		at := sort.Search(len(c.steps), func(i int) bool { return c.steps[i].store.Revision >= got.Revision })
		if at < len(c.steps) && got.Revision >= c.steps[0].store.Revision && c.isWhole(c.steps[at].store) &&
			slices.EqualFunc(got.Items, c.itemsAt(at, got.Revision, prefix), same) {
			if before != nil && before.cluster == c && got.Revision < before.Reached {
				m.judge.Fail(result.RevisionsRise, "%s goes back from revision %d to %d", name, before.Reached, got.Revision)
			}
			return &Watch{Name: name, Prefix: prefix, Reached: got.Revision, cluster: c}
		}
		if before != nil && before.cluster == c && c.origin.Kind == Renumbered { // No mirror returns to a lost cluster.
			break
		}
	}
	m.failView(name, Range{Prefix: prefix}, got)
	return nil
}

// itemsAt returns those after a step. The deletions of a tick are no transaction, so they end at a revision.
func (c *cluster) itemsAt(at int, revision uint64, prefix string) []Item {
	s := c.steps[at]
	if at == 0 || s.command.Kind != Tick {
		return s.store.Read(Range{Prefix: prefix}).Items
	}
	return slices.DeleteFunc(c.steps[at-1].store.Read(Range{Prefix: prefix}).Items, func(item Item) bool {
		return slices.ContainsFunc(s.events, func(e Event) bool { return e.Key == item.Key && e.Revision <= revision })
	})
}
