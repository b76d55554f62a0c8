package client

import "google.golang.org/grpc/connectivity"

// This file decides where a request goes, unless it is for a leader that is known.
//
// An address is not a server: a balancer leads to any, and a name follows one that moves. Nor is the configuration the
// cluster, whose members may all be replaced. So the client chooses among the configured addresses and those of the
// present members. A member's address may be one that only other servers can reach, so no request waits for it: it is
// dialled in the background once an attempt has failed, and chosen only while it is connected and has named
// the client's cluster.

// addressFacts are what the client knows of an address.
type addressFacts struct {
	isConfigured, isMember bool
	state                  connectivity.State
	hasConnected           bool // Its server has answered on an earlier connection.
	isInDoubt              bool // Its link is being examined, and has not served yet.
	hasJustFailed          bool // The caller's last attempt went there.
}

// A rank says how promising an address is. Lower is better.
type rank int

const (
	promising  rank = iota
	redialling      // A dial that has begun is better than another handshake.
	lost
	inDoubt
	connecting
	justFailed
	unreachable
	notEligible
)

func rankOf(f addressFacts) rank {
	switch {
	case !f.isConfigured && (!f.isMember || f.state != connectivity.Ready):
		return notEligible
	case f.state == connectivity.TransientFailure:
		return unreachable
	case f.hasJustFailed:
		return justFailed
	case f.hasConnected && f.state == connectivity.Connecting:
		return redialling
	case f.hasConnected && f.state == connectivity.Idle:
		return lost
	case f.state == connectivity.Connecting:
		return connecting
	case f.isInDoubt:
		return inDoubt
	}
	return promising
}

// choose returns the index of the best of some addresses. Equally good ones take turns, beginning after the last choice.
func choose(count, last int, factsAt func(index int) addressFacts) (chosen int) {
	best := notEligible + 1
	for step := 1; step <= count && best != promising; step++ {
		index := (last + step) % count
		if rank := rankOf(factsAt(index)); rank < best {
			chosen, best = index, rank
		}
	}
	return chosen
}
