package explore

import (
	"slices"
	"testing"
)

// rawServers take the same steps as the servers of a state space, but are never normalized, so their clocks advance and
// their counters grow.
type rawServers struct {
	*stateSpace
	packets packets
	servers []*server
	links   [][]uint32 // the packets on each link, indexed by the link's position in a state
	scratch *server
}

func newRawServers(t *testing.T, space *stateSpace) *rawServers {
	t.Helper()
	r := &rawServers{stateSpace: space, links: make([][]uint32, space.width)}
	r.packets.keepStamps = true
	another := func() *server {
		s, _, err := newServer(&Options{Nodes: space.nodes}, &space.prefixes, &r.packets)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for slot := range space.nodes {
		s := another()
		s.bootstrap(slot, space.nodes)
		r.servers = append(r.servers, s)
	}
	r.scratch = another()
	return r
}

// take applies an action to the raw servers.
func (r *rawServers) take(a *action) {
	var packet uint32
	link := &r.links[a.link]
	switch a.kind {
	case dropNext:
		*link = (*link)[1:]
		return
	case duplicateNext:
		r.links[r.delayed] = append(r.links[r.delayed], (*link)[0])
		return
	case delayNext:
		r.links[r.delayed] = append(r.links[r.delayed], (*link)[0])
		*link = (*link)[1:]
		return
	case deliverNext:
		packet, *link = (*link)[0], (*link)[1:]
	case deliverDelayed: // the budgets of the test allow at most one delayed packet
		packet, *link = (*link)[0], nil
	case localStep:
		packet = a.input
	}
	if a.lossy {
		for from := range r.nodes {
			if from != int(a.server) {
				r.links[r.link(from, int(a.server))] = nil
			}
		}
	}
	server := r.servers[a.server]
	server.save()
	// A hint sets the timer so early that it would fire within other steps. The explorer decides when it fires.
	if *server.fields.at(fieldSuccession) != 0 {
		*server.fields.at(fieldElection) = *server.fields.at(fieldNow) + timeout
		server.load()
	}
	server.execute(inputOf(a.call, packet, a.slowDisk))
	for _, sent := range server.sent {
		at := r.link(int(a.server), int(r.packets.routeOf(sent).to))
		r.links[at] = append(r.links[at], sent)
	}
}

// normal normalizes a copy of a raw server, and returns the ID of the resulting state. The normalized twin resets its
// heartbeat round whenever it is a follower, so the copy's rounds are first shifted to match the twin's round.
func (r *rawServers) normal(server int, round uint64) uint32 {
	from, to := r.servers[server], r.scratch
	to.disk, to.state = from.disk, from.state
	from.save()
	to.fields, to.held = from.fields, slices.Clone(from.held)
	shift := *to.fields.at(fieldRound) - round
	for _, field := range []int{fieldRound, fieldConfirmed, fieldEchoedRound, fieldSentInRound} {
		numbers := to.fields.of(field)
		for i, number := range numbers {
			numbers[i] = max(number, shift) - shift
		}
	}
	to.load()
	to.normalize()
	id, _ := r.stateSpace.servers.intern(to.encode())
	return id
}

// The explorer is sound only if normalizing a state before a step does not change the normalized state after the step.
func TestNormalizingMakesNoDifference(t *testing.T) {
	if testing.Short() {
		t.Skip("short runs are for the race detector, and here are no goroutines")
	}
	for name, o := range map[string]*Options{
		"links":     {Nodes: 3, Elections: 5, Proposals: 3, Heartbeats: 6, Drops: 2, Duplicates: 1},
		"disks":     {Nodes: 3, Elections: 4, Proposals: 2, Heartbeats: 4, Crashes: 2, Slow: 2, Reorders: 1},
		"hints":     {Nodes: 3, Elections: 5, Proposals: 2, Heartbeats: 3, Hints: 4, Drops: 1},
		"members":   {Nodes: 3, Elections: 3, Proposals: 1, Heartbeats: 4, Changes: 2, Drops: 1},
		"snapshots": {Nodes: 3, Elections: 4, Proposals: 2, Heartbeats: 4, Snapshots: 2, Crashes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			space, first, err := newStateSpace(o)
			if err != nil {
				t.Fatal(err)
			}
			r := random{state: 1}
			steps := 0
			for range 300 {
				steps += walkWithRawServers(t, space, first, &r)
			}
			t.Logf("%d steps compared", steps)
		})
	}
}

func walkWithRawServers(t *testing.T, space *stateSpace, first state, r *random) (compared int) {
	t.Helper()
	w := newRawServers(t, space)
	at, into := append(state(nil), first...), make(state, space.width)
	told := newCounterexample(space, first)
	for range 300 {
		actions := space.actions(at, nil)
		if len(actions) == 0 {
			break
		}
		a := actions[r.below(len(actions))]
		if _, happened := space.apply(at, &a, into); !happened {
			continue
		}
		told.take(&a, into, "")
		w.take(&a)
		at, into = into, at
		for server := range space.nodes {
			if compared >= space.nodes && server != int(a.server) && at[server] == into[server] {
				continue // Neither twin has changed since the two were last compared.
			}
			space.server.decode(space.servers.of(at[server]))
			round := *space.server.fields.at(fieldRound)
			if compared++; w.normal(server, round) != at[server] {
				t.Fatalf("step %v makes %s of one server, and %s of its twin that was never normalized:\n%v",
					a, space.describe(at, server), w.scratch.describe(), told.path)
			}
		}
	}
	return compared
}
