package client

import "time"

// A balancer that understands gRPC leads each stream of a connection to a server of its own. The client recognizes such
// a balancer when statuses on one socket name different servers. Behind it, the status of one stream says nothing about
// another, and a new stream is as good as a new connection.

// streamPatience returns how long a stream may stall, after some were given up during the present trouble. The first
// streams get the time that their route calls for. If new streams do no better, the cluster is probably slow, and each
// repetition adds to its load, so the time doubles.
func streamPatience(first time.Duration, givenUp int32) time.Duration {
	const doublingsMax = 6
	return min(first<<min(max(0, givenUp+1-quickStreams), doublingsMax), slowRequestTimeout)
}

// leaveIfRefused leaves further calls to a new pipeline, if its server has refused a call and a balancer may choose a
// better one. A balancer that keeps to one server is never recognized, so any address counts that no member advertises.
func (p *pipeline) leaveIfRefused(err error) {
	mayBeBalanced := p.server.isBalanced.Load() || !p.server.allowForwarding.Load()
	if err != nil && mayBeBalanced && errorOf(err).blamesLink() {
		p.retireIf(true)
		signal(p.begun) // The monitor closes the stream.
	}
}

// mayLeadElsewhere reports whether a new stream to the link's address may reach another server than an old stream on the
// link. A balancer that keeps to one server is never recognized, but its link is replaced once that server is frozen. A
// proxy that hides the status understands gRPC, and so may be a balancer too.
func (l *link) mayLeadElsewhere() bool {
	named := l.socket.Load().identity.Load()
	return l.server.isBalanced.Load() || l.isReplaced() || (named != nil && named.isHidden)
}
