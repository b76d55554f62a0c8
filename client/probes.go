package client

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/probe"
)

// This file has the simulator check what the comments of this package claim. No shipped binary contains the checks.

// probeInvariants checks the known addresses and the search for the leader.
func (s *servers) probeInvariants() {
	probe.Locked(&s.mutex, "the mutex of a client's servers guards their addresses and the search for the leader")
	addresses := map[string]bool{}
	for _, known := range s.known {
		addresses[known.address] = true
	}
	probe.Invariant(len(addresses) == len(s.known), "a client has one connection for each address")
	probe.Invariant(slices.ContainsFunc(s.known, func(known *server) bool { return known.configured }),
		"a client never forgets its configured addresses")
	isFound := false
	select {
	case <-s.search.found:
		isFound = true
	default:
	}
	probe.Invariant(isFound == (s.search.leader != nil), "callers wait for the leader only while it is unknown")
}

// probeSearcher checks a caller that claims to search for the leader.
func (l *leaderSearch) probeSearcher() {
	probe.Invariant(len(l.searching) == 1, "only the caller that searches for the leader ends the search")
}

// probeReturned checks a session that is about to become idle.
func (s *sessionPool) probeReturned(returned *session) {
	probe.Invariant(!slices.Contains(s.idle, returned), "a session belongs to one change at a time")
}

// probeInvariants checks the calls of a pipeline.
func (p *pipeline) probeInvariants() {
	probe.Locked(&p.mutex, "the mutex of a pipeline guards its calls")
	unsent := 0
	for number, c := range p.waiting {
		probe.Invariant(c.pipeline == p && c.question.GetNumber() == number && c.answer == nil,
			"a waiting call belongs to its pipeline, and has no answer yet")
		if !c.sent {
			unsent++
		}
	}
	for _, c := range p.queue {
		if c.question != nil {
			unsent--
		}
	}
	probe.Invariant(unsent == 0, "the queue of a pipeline holds exactly the waiting calls that were not sent")
}
