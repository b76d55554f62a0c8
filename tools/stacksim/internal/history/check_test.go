package history

import (
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A step adds to a history. Steps are a second apart.
type step func(*History)

type steps = []step

func (o Operation) ends(outcome Outcome) step {
	return func(h *History) {
		own := o
		h.Invoke(&own)
		h.Return(&own, outcome, nil)
	}
}

// at has the operation answered with a revision, or as failed for 0.
func (o Operation) at(revision uint64) step {
	o.Output.Revision, o.Output.Failed = revision, revision == 0
	return o.ends(Answered)
}

func (o Operation) within(staleness time.Duration) Operation {
	o.Staleness = staleness
	return o
}

func put(key, value string) Operation {
	return Operation{Key: key, Input: linearizability.KeyInput{Kind: linearizability.Put, Value: value}}
}

func swap(key, value string, expected uint64) Operation {
	input := linearizability.KeyInput{Kind: linearizability.Swap, Value: value, Expected: expected}
	return Operation{Key: key, Input: input}
}

func remove(key string) Operation {
	return Operation{Key: key, Input: linearizability.KeyInput{Kind: linearizability.Delete}}
}

func get(key, value string) Operation {
	return Operation{Key: key, Output: linearizability.KeyOutput{Value: value}}
}

func page(cluster, revision uint64, items ...Change) step {
	return Operation{Page: &Page{Cluster: cluster, Revision: revision, Items: items}}.ends(Answered)
}

// watch follows the store from its beginning.
func watch(reached uint64, events ...Change) step {
	return func(h *History) {
		Operation{Page: &Page{}, Staleness: AnyAge}.ends(Answered)(h)
		w := h.Watch(h.operations[len(h.operations)-1])
		for _, event := range events {
			h.Deliver(w, event)
		}
		w.Reached = reached
	}
}

func restore(items ...Change) step {
	return func(h *History) { h.NextGeneration(Inheritance{Items: items, Revision: uint64(len(items))}) }
}

// Every history begins with these two changes.
var (
	ax = Change{Revision: 1, Key: "a", Value: "x"}
	by = Change{Revision: 2, Key: "b", Value: "y"}
)

func check(t *testing.T, all steps) (violation *result.Violation) {
	virtualtime.Test(t, func(*testing.T) {
		h := New()
		for _, do := range append(steps{put("a", "x").at(1), put("b", "y").at(2)}, all...) {
			time.Sleep(time.Second)
			do(h)
		}
		violation = h.Check(result.Counts{}, result.Counts{})
	})
	return violation
}

func TestALegalHistoryPasses(t *testing.T) {
	for name, history := range map[string]steps{
		"reads":                            {get("a", "x").at(1), get("c", "").at(0), page(7, 2, ax, by)},
		"conditions":                       {swap("a", "z", 1).at(3), swap("c", "w", 1).at(0)},
		"a late effect of a write":         {put("a", "z").ends(Unknown), get("a", "x").at(1), get("a", "z").at(3)},
		"an unseen effect of a write":      {put("a", "z").ends(Unknown), put("a", "w").at(4)},
		"a deletion of unknown outcome":    {remove("a").ends(Unknown), get("a", "").at(0)},
		"a stale read within its bound":    {put("a", "z").at(3), get("a", "x").within(2 * time.Second).at(1)},
		"a stale absence within its bound": {get("b", "").within(2 * time.Second).at(0)},
		"a stale read of a deleted key":    {remove("a").at(3), get("a", "").within(time.Millisecond).at(0)},
		"a watch that is behind":           {watch(1, ax)},
		"a restored cluster":               {page(7, 2, ax, by), restore(ax), page(8, 1, ax), put("b", "z").at(2)},
	} {
		if got := check(t, history); got != nil {
			t.Errorf("%s: got %+v, want no violation", name, got)
		}
	}
}

// wrongHistories are by the rule that they break, and by a part of its explanation.
var wrongHistories = map[result.Rule]map[string]steps{
	result.Linearizable: {
		"saw b=y of revision 2":        {put("c", "z").at(2)},
		"no client has written that":   {get("a", "z").at(3)},
		"outdated by more than 0s":     {put("a", "z").at(3), get("a", "x").at(1)},
		"had seen revision 2":          {page(7, 1, ax)},
		"without the key b":            {page(7, 2, ax)},
		`after the key "b"`:            {page(7, 2, by, ax)},
		"of that key was a=z":          {put("a", "z").at(3), page(7, 3, ax, by)},
		"none of the 1 restored items": {restore(by), get("a", "x").at(1)},
		"without the key a":            {restore(ax), page(8, 1)},
		"at key a":                     {get("a", "").at(0)},
		"at key b":                     {swap("b", "z", 1).at(3)},
	},
	result.StaleBound: {
		"outdated by more than 1ms": {put("a", "z").at(3), get("a", "x").within(time.Millisecond).at(1)},
		"outdated by more than 2ms": {get("a", "").within(2 * time.Millisecond).at(0)},
	},
	result.AppliedOnce: {
		"saw it as revision 1":           {get("a", "x").at(3)},
		"belong to no known write":       {put("a", "z").at(4)},
		"1 more deletions":               {watch(3, ax, by, Change{Revision: 3, Key: "a", Deleted: true})},
		"another cluster has applied it": {restore(), get("a", "x").at(1)},
	},
	result.RefusedNever: {
		"saw a=z": {put("a", "z").ends(Refused), get("a", "z").at(3)},
		"saw c=z": {swap("c", "z", 1).at(0), get("c", "z").at(3)},
	},
	result.WatchComplete: {
		"has missed revision 1": {watch(2, by)},
		"has missed revision 2": {watch(2, ax)},
		"after revision 1":      {watch(1, ax, ax)},
	},
	result.OneCluster: {
		"others were served by":      {page(7, 2, ax, by), page(8, 2, ax, by)},
		"written to a later cluster": {get("a", "z").at(3), restore(), put("a", "z").ends(Unknown)},
		"replaced meanwhile": {func(h *History) {
			o := swap("a", "z", 1)
			h.Invoke(&o)
			h.NextGeneration(Inheritance{Items: []Change{ax}, Revision: 1})
			o.Output.Revision = 2
			h.Return(&o, Answered, nil)
		}},
	},
}

func TestAWrongHistoryBreaksItsRule(t *testing.T) {
	for rule, histories := range wrongHistories {
		for want, history := range histories {
			if got := check(t, history); got == nil || got.Rule != rule || !strings.Contains(got.What, want) {
				t.Errorf("got %+v, want %s with %q", got, rule, want)
			}
		}
	}
}
