package explore

import (
	"maps"
	"testing"
)

// Symmetry reduction is sound only if permuting the IDs before a step has the same result as permuting them after the
// step.
func TestEveryStepIsTheSameWithPermutedServerIDs(t *testing.T) {
	for name, o := range map[string]*Options{
		"faults":     {Nodes: 3, Elections: 1, Proposals: 1, Drops: 1, Duplicates: 1},
		"heartbeats": {Nodes: 3, Elections: 1, Proposals: 2, Heartbeats: 2},
		"slow disks": {Nodes: 3, Elections: 1, Proposals: 1, Crashes: 1, Slow: 1},
		"snapshots":  {Nodes: 3, Elections: 2, Snapshots: 1},
	} {
		t.Run(name, func(t *testing.T) {
			o.Symmetry = true
			space := explored(t, o)
			made := maps.Clone(allSteps(space))
			compared := 0
			for key := range made {
				id, in := uint32(key>>32), input(key)
				for order := range space.renaming.orders {
					compareStep(t, space, id, in, order)
					compared++
				}
			}
			t.Logf("%d steps compared", compared)
		})
	}
}

func allSteps(space *stateSpace) map[uint64]bool {
	made := map[uint64]bool{}
	for _, key := range space.steps.keys {
		if key != 0 {
			made[key] = true
		}
	}
	return made
}

func compareStep(t *testing.T, space *stateSpace, id uint32, in input, order int) {
	t.Helper()
	r := space.renaming
	renamed := in
	if in.call() == receive || in.call() == receiveLate {
		renamed = inputOf(in.call(), r.packet(order, in.argument()), in.slowDisk())
	}
	one, other := *space.step(id, in), *space.step(r.server(order, id), renamed)
	if one.won != other.won || one.committed != other.committed || one.count != other.count || r.server(order, one.next) != other.next {
		space.server.decode(space.servers.of(id))
		t.Fatalf("step %d(%d) of a server is another under the names %v: %s", in.call(), in.argument(), r.orders[order], space.server.describe())
	}
	sent := map[uint32]int{}
	for i := range int(one.count) {
		sent[r.packet(order, *space.sent.at(int(one.first) + i))]++
		sent[*space.sent.at(int(other.first) + i)]--
	}
	for _, count := range sent {
		if count != 0 {
			t.Fatalf("step %d(%d) sends something else under the names %v", in.call(), in.argument(), r.orders[order])
		}
	}
}

// A search with symmetry reduction must find exactly as many states as a search without it has distinct canonical
// states.
func TestSymmetryReductionMergesOnlyStatesThatDifferInServerIDs(t *testing.T) {
	for _, o := range []Options{
		{Nodes: 3, Elections: 2},
		{Nodes: 3, Elections: 1, Proposals: 1, Duplicates: 1},
		{Nodes: 3, Elections: 1, Proposals: 1, Crashes: 1, Slow: 1},
		{Nodes: 3, Elections: 1, Proposals: 1, Drops: 1, Snapshots: 1},
	} {
		with, without := o, o
		with.Symmetry = true
		a, b := visit(t, &with), visit(t, &without)
		orbits := visited{}
		r := newIDPermutation(b.stateSpace)
		for i := range b.all.length {
			s := append(state(nil), b.all.at(i)...)
			r.canonical(s)
			low, high := fingerprint(s)
			orbits.add(visitedState{low: low, high: high})
		}
		if a.all.length != orbits.states.length {
			t.Errorf("%+v: %d states with symmetry, but the %d without it are %d when names don't count",
				o, a.all.length, b.all.length, orbits.states.length)
		}
	}
}

// visits holds all states that a search has found.
type visits struct {
	*stateSpace
	all stateList
}

func visit(t *testing.T, o *Options) *visits {
	t.Helper()
	o.Strategy = BreadthFirst
	space, first, err := newStateSpace(o)
	if err != nil {
		t.Fatal(err)
	}
	v := &visits{stateSpace: space, all: stateList{width: space.width}}
	var known visited
	note := func(s state) {
		space.canonical(s)
		low, high := fingerprint(s)
		if known.add(visitedState{low: low, high: high}) {
			v.all.push(s)
		}
	}
	into := append(state(nil), first...)
	note(into)
	for i := 0; i < v.all.length; i++ {
		from := v.all.at(i)
		for _, a := range space.actions(from, nil) {
			failure, happened := space.apply(from, &a, into)
			if failure != "" {
				t.Fatal(failure)
			}
			if happened {
				note(into)
			}
		}
	}
	return v
}
