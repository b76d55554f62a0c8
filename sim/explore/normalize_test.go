package explore

import (
	"slices"
	"testing"
)

// rawServers make the same steps as the servers of a state space, but their states are
// never normalized: clocks go on and numbers grow.
type rawServers struct {
	*stateSpace
	packets packets
	servers []*server
	links   [][]uint32 // by word of the state
	scratch *server
}

func newRawServers(t *testing.T, u *stateSpace) *rawServers {
	t.Helper()
	w := &rawServers{stateSpace: u, links: make([][]uint32, u.width)}
	w.packets.keepStamps = true
	another := func() *server {
		s, _, err := newServer(&Options{Nodes: u.nodes}, &u.prefixes, &w.packets)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for slot := range u.nodes {
		s := another()
		s.bootstrap(slot, u.nodes)
		w.servers = append(w.servers, s)
	}
	w.scratch = another()
	return w
}

// take has the raw servers do what an action does.
func (w *rawServers) take(a *action) {
	var packet uint32
	link := &w.links[a.link]
	switch a.kind {
	case dropNext:
		*link = (*link)[1:]
		return
	case duplicateNext:
		w.links[w.delayed] = append(w.links[w.delayed], (*link)[0])
		return
	case delayNext:
		w.links[w.delayed] = append(w.links[w.delayed], (*link)[0])
		*link = (*link)[1:]
		return
	case deliverNext:
		packet, *link = (*link)[0], (*link)[1:]
	case deliverDelayed: // there is one at most
		packet, *link = (*link)[0], nil
	case localStep:
		packet = a.input
	}
	if a.lossy {
		for from := range w.nodes {
			if from != int(a.server) {
				w.links[w.link(from, int(a.server))] = nil
			}
		}
	}
	server := w.servers[a.server]
	server.save()
	// A hint sets the timer so early that it would fire within other steps. The explorer decides when it fires.
	if *server.fields.at(fieldSuccession) != 0 {
		*server.fields.at(fieldElection) = *server.fields.at(fieldNow) + timeout
		server.load()
	}
	server.execute(inputOf(a.call, packet, a.slowDisk))
	for _, sent := range server.sent {
		at := w.link(int(a.server), int(w.packets.routeOf(sent).to))
		w.links[at] = append(w.links[at], sent)
	}
}

// normal is the number that a twin's state gets when it is normalized after all. Its
// rounds may have begun at another number than the other's, which forgot them when it
// last followed: it is given that.
func (w *rawServers) normal(server int, round uint64) uint32 {
	from, to := w.servers[server], w.scratch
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
	id, _ := w.stateSpace.servers.intern(to.encode())
	return id
}

// What all abstraction relies on: that a state was made normal before a step makes
// no difference after it.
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
			u, first, err := newStateSpace(o)
			if err != nil {
				t.Fatal(err)
			}
			r := random{state: 1}
			steps := 0
			for range 300 {
				steps += walkWithRawServers(t, u, first, &r)
			}
			t.Logf("%d steps compared", steps)
		})
	}
}

func walkWithRawServers(t *testing.T, u *stateSpace, first state, r *random) (compared int) {
	t.Helper()
	w := newRawServers(t, u)
	at, into := append(state(nil), first...), make(state, u.width)
	told := newCounterexample(u, first)
	for range 300 {
		actions := u.actions(at, nil)
		if len(actions) == 0 {
			break
		}
		a := actions[r.below(len(actions))]
		if _, happened := u.apply(at, &a, into); !happened {
			continue
		}
		told.take(&a, into, "")
		w.take(&a)
		at, into = into, at
		for server := range u.nodes {
			if compared >= u.nodes && server != int(a.server) && at[server] == into[server] {
				continue // Neither twin has changed since the two were last compared.
			}
			u.server.decode(u.servers.of(at[server]))
			round := *u.server.fields.at(fieldRound)
			if compared++; w.normal(server, round) != at[server] {
				t.Fatalf("step %v makes %s of one server, and %s of its twin that was never normalized:\n%v",
					a, u.describe(at, server), w.scratch.describe(), told.path)
			}
		}
	}
	return compared
}
