package server

import (
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// canUseLease reports whether all voters that may have granted this leader's lease protect it for long enough. A voter
// that was never reached has granted nothing.
func (q *reads) canUseLease() bool {
	if stop := q.lastClockStop(); stop != 0 && q.config.host.clock.Now()-stop < raft.Instant(q.config.ElectionTimeout) {
		return false // the lease may be from before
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

// An earlierLease is one that may count on the longer election timeout of this server's previous start. The core decides
// what that means for elections. This part only tells the core of the lease, and explains an outage that it causes.
type earlierLease struct {
	*replica
	leaders *leaders

	term     raft.Term // in which the server had stopped
	until    time.Time // zero: there is no such lease
	isListed bool
}

func (e *earlierLease) honor(rest time.Duration) {
	e.term = e.driver.Node().Term()
	if rest > 0 && e.term > 0 {
		e.until = time.Now().Add(rest)
		e.driver.HonorEarlierLease(raft.Duration(rest))
	}
}

// deadline returns when to report again. The core has no deadline of its own during the wait.
func (e *earlierLease) deadline() time.Time {
	if e.until.IsZero() {
		return time.Time{}
	}
	return e.now.Add(e.config.ElectionTimeout)
}

// report lists the wait while the server has no leader because of it.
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
