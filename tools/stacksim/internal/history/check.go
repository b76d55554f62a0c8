package history

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A checker checks one generation.
type checker struct {
	*generation
	clockSlewed, hasLocks bool
	events, exemptions    result.Counts
}

// Check returns a rule that the history breaks, or nil. It adds to the counts.
func (h *History) Check(events, exemptions result.Counts) *result.Violation {
	for _, o := range h.operations {
		events["requests "+string(o.outcome)]++
	}
	reached := uint64(0)
	for number := range h.inherited {
		c := checker{h.generation(number), h.ClockSlewed, h.HasLocks, events, exemptions}
		if !c.origin.Renumbered {
			reached = 0
		} else if violation := c.checkRestored(reached); violation != nil {
			return violation
		}
		reached = max(reached, c.highest().Revision)
		violation := cmp.Or(
			c.checkOneCluster(),
			first(c.sightings, c.checkSighting),
			first(c.answered, c.checkFreshness),
			first(c.answered, c.checkPage),
			first(c.watches, c.checkWatch),
			first(c.keys(), c.checkDeletions),
			c.checkNumberOfChanges(),
		)
		if violation == nil { // the search relies on the other rules
			violation = first(c.keys(), c.searchOrder)
		}
		if violation != nil {
			return violation
		}
	}
	return nil
}

func first[T any](all []T, check func(T) *result.Violation) *result.Violation {
	for _, one := range all {
		if violation := check(one); violation != nil {
			return violation
		}
	}
	return nil
}

// keys returns the keys that are known to have existed, in their order.
func (c *checker) keys() []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(c.byKey)), maps.Keys(c.inherited))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return strings.HasPrefix(key, LockPrefix) })
}

// checkRestored checks that no client of a restored cluster sees a revision that an earlier one has reached, or a part
// of the backup. Only a server that is joining has revision 0, which it shows to reads of any age.
func (c *checker) checkRestored(reached uint64) *result.Violation {
	return cmp.Or(first(c.sightings, func(s sighting) *result.Violation {
		if s.Revision != 0 && s.Revision <= reached {
			return result.Violated(result.RevisionsRise, s.at, "%s saw %v, after revision %d in the lost cluster",
				s.by, s.Change, reached)
		}
		return nil
	}), first(c.answered, func(o *Operation) *result.Violation {
		if o.Page != nil && o.Page.Revision != 0 && o.Page.Revision < c.restored() {
			return result.Violated(result.AllOrNothing, o.returned.at, "%v, and the backup ends at %d", o, c.restored())
		}
		return nil
	}))
}

// checkOneCluster checks that all answers name one cluster, and that no condition on a revision of its predecessor
// held.
func (c *checker) checkOneCluster() *result.Violation {
	var cluster uint64
	return first(c.answered, func(o *Operation) *result.Violation {
		if o.Input.Expected != 0 && !o.Opaque && o.invoked.generation < c.number {
			return result.Violated(result.OneCluster, o.returned.at, "%v, but the cluster was replaced meanwhile", o)
		}
		if o.Page == nil || o.Page.Cluster == 0 {
			return nil
		}
		if cluster = cmp.Or(cluster, o.Page.Cluster); o.Page.Cluster != cluster {
			return result.Violated(result.OneCluster, o.returned.at,
				"%v of cluster %016x, and others were served by %016x", o, o.Page.Cluster, cluster)
		}
		return nil
	})
}

// checkSighting checks that a change is the only one of its revision, and the only effect of a write that may have one.
func (c *checker) checkSighting(s sighting) *result.Violation {
	violated := func(rule result.Rule, but string, values ...any) *result.Violation {
		return result.Violated(rule, s.at, "%s saw %v, but "+but, append([]any{s.by, s.Change}, values...)...)
	}
	sameRevision, sameValue, write := c.byRevision[s.Revision], c.byValue[s.Value], c.writeOf[s.Value]
	switch {
	case s.Key == "":
	case s.Change != sameRevision.Change:
		return violated(result.Linearizable, "%s saw %v at %v", sameRevision.by, sameRevision.Change, sameRevision.at)
	case s.Revision <= c.restored():
		if s.Deleted || c.inherited[s.Key] != s.Value {
			return violated(result.Linearizable, "that is none of the %d restored items", len(c.inherited))
		}
	case s.Deleted, strings.HasPrefix(s.Key, LockPrefix):
	case s.Revision != sameValue.Revision:
		return violated(result.AppliedOnce, "%s saw it as revision %d", sameValue.by, sameValue.Revision)
	case write == nil || write.Key != s.Key:
		return violated(result.Linearizable, "no client has written that")
	case write.outcome == Refused || write.outcome == Answered && write.Output.Failed:
		return violated(result.RefusedNever, "%v", write)
	case c.inherited[s.Key] == s.Value || write.outcome == Answered && write.returned.generation != c.number:
		return violated(result.AppliedOnce, "another cluster has applied it, too: %v", write)
	case write.invoked.generation > c.number:
		return violated(result.OneCluster, "that was written to a later cluster: %v", write)
	}
	return nil
}

// checkFreshness checks that an operation comes after all that was known before it began, whatever the key.
func (c *checker) checkFreshness(o *Operation) *result.Violation {
	if o.Staleness == AnyAge || c.isFresh(o, o.Staleness) {
		return nil
	}
	if c.clockSlewed && c.isFresh(o, o.Staleness*5/4) {
		c.exemptions[result.BoundStretched]++
		return nil
	}
	rule, floor := result.Linearizable, c.floor(o, o.Staleness)
	if o.Staleness > 0 {
		rule = result.StaleBound
	}
	return result.Violated(rule, o.returned.at, "%v, which is outdated by more than %v: %s had seen revision %d at %v",
		o, o.Staleness, floor.by, floor.Revision, floor.at)
}

func (c *checker) isFresh(o *Operation, staleness time.Duration) bool {
	switch floor := c.floor(o, staleness).Revision; {
	case o.Page != nil:
		return o.Page.Revision >= floor
	case o.Output.Failed && o.Staleness > 0:
		return c.mayHaveBeenAbsent(o, floor)
	case o.Output.Failed: // it names no revision of the store, and is left to the search
		return true
	case o.writes():
		return o.Output.Revision > floor
	default:
		return o.Output.Revision >= c.latest(o.Key, floor).Revision
	}
}

// mayHaveBeenAbsent reports whether a key may have had no item at some time between a revision and the end of its read.
func (c *checker) mayHaveBeenAbsent(read *Operation, since uint64) bool {
	last := c.latest(read.Key, since)
	deletes := func(o *Operation) bool {
		return o.Key == read.Key && o.Input.Kind == linearizability.Delete && o.invoked.order < read.returned.order &&
			(o.outcome == Unknown || o.Output.Revision > since)
	}
	return last.Deleted || last.Revision == 0 && c.inherited[read.Key] == "" ||
		slices.ContainsFunc(c.answered, deletes) || slices.ContainsFunc(c.unknown, deletes)
}

// checkPage checks that a page shows the store as it was at the page's revision.
func (c *checker) checkPage(o *Operation) *result.Violation {
	page := o.Page
	if page == nil {
		return nil
	}
	listed, last := map[string]bool{}, page.After
	for _, item := range page.Items {
		want := c.latest(item.Key, page.Revision)
		if item != want.Change || item.Key <= last || !strings.HasPrefix(item.Key, page.Prefix) {
			return result.Violated(result.Linearizable, o.returned.at,
				"%v, with %v after the key %q; the last change of that key was %v", o, item, last, want.Change)
		}
		listed[item.Key], last = true, item.Key
	}
	return first(c.keys(), func(key string) *result.Violation {
		if listed[key] || !strings.HasPrefix(key, page.Prefix) || key <= page.After || page.More && key > last {
			return nil
		}
		change := c.latest(key, page.Revision)
		stored := change.Revision > 0 || c.inherited[key] != "" && page.Revision >= c.restored()
		if stored && !change.Deleted && c.unseen(change.Revision, page.Revision) == 0 {
			return result.Violated(result.Linearizable, o.returned.at, "%v, without the key %s", o, key)
		}
		return nil
	})
}

// checkWatch checks that a watch has delivered the changes of its prefix in order, and left out none.
func (c *checker) checkWatch(w *Watch) *result.Violation {
	c.events["events of watches"] += len(w.events)
	prefix, previous, at := w.read.Page.Prefix, w.read.Page.Revision, w.read.returned.at
	end := sighting{Change: Change{Revision: w.Reached + 1, Key: prefix}}
	return first(append(slices.Clone(w.events), end), func(event sighting) *result.Violation {
		at = max(at, event.at)
		if event.Revision <= previous || !strings.HasPrefix(event.Key, prefix) {
			return result.Violated(result.WatchComplete, at,
				"%s, for prefix %q, got %v after revision %d", w.read.Caller, prefix, event.Change, previous)
		}
		for previous++; previous < event.Revision; previous++ {
			if strings.HasPrefix(c.byRevision[previous].Key, prefix) {
				return result.Violated(result.WatchComplete, at,
					"%s, for prefix %q, has missed revision %d", w.read.Caller, prefix, previous)
			}
		}
		return nil
	})
}

// checkDeletions counts the deletions of a key, since they have no values that tell them apart.
func (c *checker) checkDeletions(key string) *result.Violation {
	excess := c.unacknowledgedDeletions(key)
	for _, o := range c.unknown {
		if o.Key == key && o.Input.Kind == linearizability.Delete {
			excess--
		}
	}
	if excess > 0 {
		return result.Violated(result.AppliedOnce, c.highest().at,
			"%s had %d more deletions than were acknowledged or of unknown outcome", key, excess)
	}
	return nil
}

// checkNumberOfChanges notices a repeated write even if no client has seen its first effect.
func (c *checker) checkNumberOfChanges() *result.Violation {
	unseen, unexplained := c.unseen(0, c.highest().Revision), 0
	for _, o := range c.unknown {
		if _, seen := c.byValue[o.Input.Value]; !seen {
			unexplained++
		}
	}
	if unseen > unexplained && !c.hasLocks {
		return result.Violated(result.AppliedOnce, c.highest().at,
			"%d revisions belong to no known write, and only %d writes have an unknown outcome", unseen, unexplained)
	}
	return nil
}
