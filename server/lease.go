package server

import (
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// Read leases
//
// A voter that has acknowledged a heartbeat protects its leader for a while, by refusing to vote for any other server.
// Once a quorum has done so, the leader has a lease, during which it serves reads without contacting anyone. The core
// computes the lease from the leader's own settings and clock (§6.4.1), which is safe under one invariant:
//
//	The leader's lease ends before any voter that granted it stops protecting the leader.
//
// The core can't see three things that would break the invariant, so the server checks them:
//
//   - A voter may have other timeouts than the leader: see [reads.canUseLease].
//   - The leader's clock may stop: see [clockStop] and [Config.distrustsClock].
//   - A voter may restart with a shorter election timeout than the lease relies on: see [earlierLease].

// canUseLease reports whether the leader can rely on the lease that the core has computed. Its clock must not have
// stopped recently, and every voter that may have granted the lease must protect the leader for long enough. A voter
// that was never reached has granted nothing.
func (q *reads) canUseLease() bool {
	if stop := q.lastClockStop(); stop != 0 && q.config.host.clock.Now()-stop < raft.Instant(q.config.ElectionTimeout) {
		return false // The lease may date from before the clock stopped.
	}
	configuration, _ := q.driver.Node().Configuration()
	for slot, voter := range configuration.Members {
		peer := q.transport.byPeer[voter.ID]
		if (configuration.Voters|configuration.Outgoing)>>slot&1 == 0 || peer == nil || peer.PeerTimeouts() == nil {
			continue
		}
		if err := peer.PeerTimeouts().CheckLease(q.transport.settings.Timeouts()); err != nil {
			q.config.problems.Set(problems.NoLease, "", fmt.Sprint("server ", voter.ID), err)
			q.lacksLease = true
			return false
		}
	}
	if q.lacksLease {
		q.lacksLease = false
		q.config.problems.Clear(problems.NoLease, "")
	}
	return true
}

// An earlierLease is a leader's lease that may still rely on the longer election timeout with which this server ran
// before its restart. Until that lease has ended, the server must not take part in elections, which the core enforces.
// An earlierLease only tells the core about the lease, and reports a problem if the wait causes an outage.
type earlierLease struct {
	*replica
	leaders *leaders

	term     raft.Term // The server had stopped in this term.
	until    time.Time // The wait ends at this time, which is zero if there is no such lease.
	isListed bool      // The wait is on the list of problems.
}

// honor tells the core, right after its start, that an earlier lease may last for the duration rest. A server that is
// still in term 0 has never granted a lease.
func (e *earlierLease) honor(rest time.Duration) {
	e.term = e.driver.Node().Term()
	if rest > 0 && e.term > 0 {
		e.until = time.Now().Add(rest)
		e.driver.HonorEarlierLease(raft.Duration(rest))
	}
}

// deadline returns when report must be called again, or zero. The core has no deadline of its own during the wait, so
// nothing else might wake the main loop.
func (e *earlierLease) deadline() time.Time {
	if e.until.IsZero() {
		return time.Time{}
	}
	return e.now.Add(e.config.ElectionTimeout)
}

// report keeps the wait on the list of problems for as long as the server has no leader because of it.
func (e *earlierLease) report() {
	if e.until.IsZero() {
		return
	}
	if e.driver.Node().Term() != e.term || e.now.After(e.until) {
		e.until = time.Time{}
	}
	waits := !e.until.IsZero() && e.leaders.lostLeaderContact() && e.now.Sub(e.leaders.lastRoleAt) >= e.config.ElectionTimeout
	if waits {
		e.config.problems.Set(problems.EarlierLease, "", e.until.Sub(e.now).Round(time.Second))
	} else if e.isListed {
		e.config.problems.Clear(problems.EarlierLease, "")
	}
	e.isListed = waits
}
