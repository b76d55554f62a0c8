package soak

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
)

// linger lets a fault last for a random time up to a limit, so that the fault may end at any stage of an election.
func (r *run) linger(limit time.Duration) { r.sleep(time.Duration(r.random.Int64N(int64(limit)))) }

// outlast lets a fault last until clients have made progress despite it, and for a while longer.
func (r *run) outlast() {
	r.awaitProgress()
	r.linger(4 * electionTimeout)
}

// interrupt injects a fault into a server twice: for a moment, and then until clients have made progress despite it. The
// server has its present role both times, and again afterwards.
func (r *run) interrupt(n *node, inject, repair func()) {
	leads := n == r.leader
	for _, wait := range []func(){func() { r.linger(2 * electionTimeout) }, r.outlast} {
		inject()
		wait()
		repair()
		r.setRole(n, leads)
	}
}

func (r *run) killOne(n *node) { r.interrupt(n, func() { r.kill(n) }, func() { r.start(n) }) }

func (r *run) killAll(*node) {
	r.kill(r.members...)
	r.linger(2 * electionTimeout)
	r.start(r.members...)
}

// majorityWith returns the smallest majority that includes a server, and leaves out the first member if it can.
func (r *run) majorityWith(n *node) []*node {
	others := r.others(n)
	return append(slices.Clone(others[len(others)-len(r.members)/2:]), n)
}

// loseMajority kills a majority that includes a server, checks the responses of the other servers, and returns the majority.
func (r *run) loseMajority(n *node) []*node {
	majority := r.majorityWith(n)
	r.kill(majority...)
	r.callTwice(r.others(majority...))
	return majority
}

func (r *run) killMajority(n *node) { r.start(r.loseMajority(n)...) }

func (r *run) pause(n *node) {
	leads := n == r.leader
	r.interrupt(n, func() { r.must(n.Pause()) }, func() { r.must(n.Resume()) })
	for range 3 { // A read must win a race with the server's timers to meet a faulty lease.
		r.setRole(n, leads)
		r.readWhilePaused(n)
	}
}

// readWhilePaused pauses a server until the others have overwritten a key. When it resumes, a lease read of that key
// is waiting for it. If there is a network, no message can tell the server of another leader first.
func (r *run) readWhilePaused(n *node) {
	const key = "leased"
	server := r.keyValue(n)
	checkRead := func(written uint64) {
		ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
		defer cancel()
		read, err := server.Get(ctx, &api.GetRequest{Key: r.clients.epoch.prefix + key, Freshness: api.Freshness_LEASE})
		if got := read.GetItem().GetRevision(); err == nil && got < written { // The server may refuse the read.
			r.clients.fail(finding("stale: server %d has served a lease read at revision %d after revision %d was acknowledged", n.Number, got, written))
		}
	}
	checkRead(r.write(key, "old"))
	r.must(n.Pause())
	if r.network != nil {
		r.block(n, inbound, r.others(n)...)
	}
	written := r.write(key, "new")
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { checkRead(written) })
	r.sleep(electionTimeout / 10) // This leaves time to send the read.
	r.must(n.Resume())
	if r.network != nil {
		r.sleep(electionTimeout)
		r.repairNetwork()
	}
}
