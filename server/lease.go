package server

import (
	"fmt"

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
