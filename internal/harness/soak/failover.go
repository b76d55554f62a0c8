package soak

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// A failover is the measurement of one election after a leader was killed.
type failover struct {
	resumed, elected time.Duration
	split            bool
}

// measureFailover kills the leader, and measures when writes resume and when another server leads.
func (r *run) measureFailover(n *node) {
	// A server that has just started denies its vote for an election timeout, and a leader should fail at any moment
	// between two heartbeats. On a busy machine there may be an election meanwhile, and then the wait begins again.
	var term uint64
	for term != r.term || r.leader != n {
		term = r.term
		r.sleep(electionTimeout)
		r.linger(electionTimeout)
		r.setRole(n, true)
	}
	killed := time.Now()
	r.kill(n)
	r.write("failover", "resumed")
	resumed := time.Since(killed)
	ctx, cancel := context.WithTimeoutCause(r.ctx, proccluster.Timeout, finding("silent: no server logs that it has become the leader"))
	defer cancel()
	next, err := r.processes.Logs.Await(ctx, 0, func(l *proccluster.Line) bool {
		return l.Message == "there is a leader" && l.Role == "leader" && l.Term > term
	})
	r.must(err)
	r.failovers = append(r.failovers[max(0, len(r.failovers)+1-calendarMax):], failover{resumed, next.Time.Sub(killed), next.Term > term+1})
	r.start(n)
}

// summarize returns the statistics of some failovers, or nil if there are none.
func summarize(all []failover) *Failovers {
	if len(all) == 0 {
		return nil
	}
	summary := &Failovers{Count: len(all)}
	var resumed, elected []time.Duration
	for _, f := range all {
		resumed, elected = append(resumed, f.resumed), append(elected, f.elected)
		if f.split {
			summary.Split++
		}
	}
	summary.Resumed, summary.Elected = quantilesOf(resumed), quantilesOf(elected)
	return summary
}

func quantilesOf(took []time.Duration) Quantiles {
	slices.Sort(took)
	return Quantiles{took[len(took)/2].Milliseconds(), took[(len(took)*95-1)/100].Milliseconds(), took[len(took)-1].Milliseconds()}
}
