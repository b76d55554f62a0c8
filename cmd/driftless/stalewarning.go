package main

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// unapplied returns how many entries servers have in their logs and have not applied, because they know of no leader.
// Acknowledged changes may be in them, which no read shows.
func unapplied(answers []*api.StatusResponse) uint64 {
	last, applied := uint64(0), uint64(0)
	for _, answer := range answers {
		if answer.GetLeader() != 0 {
			return 0
		}
		last, applied = max(last, answer.GetLast()), max(applied, answer.GetApplied())
	}
	return last - min(last, applied)
}

// warnOfMissedEntries warns if a stale read may have missed acknowledged changes. That is no failure: the caller has
// accepted old data, and an outage is when it needs them.
func (f *freshnessFlags) warnOfMissedEntries(ctx context.Context, s streams, c *client.Client, known *clusterContext) {
	if entries := f.missedEntries(ctx, c, known); entries > 0 {
		fmt.Fprintln(s.err, "driftless: "+unappliedWarning(entries))
	}
}

// missedEntries returns how many unapplied entries a stale read may have missed. Other reads miss none.
func (f *freshnessFlags) missedEntries(ctx context.Context, c *client.Client, known *clusterContext) uint64 {
	if f.Stale == nil {
		return 0
	}
	own := known.Cluster
	if own == 0 {
		asking, end := context.WithTimeout(ctx, statusTimeout)
		defer end()
		page, _ := c.Range(asking, client.Range{Limit: 1, KeysOnly: true, Freshness: client.Stale(0)}) // 0 without one
		own = page.Cluster
	}
	isForeign := func(answer *api.StatusResponse) bool { return own != 0 && answer.GetCluster() != own }
	// One answer that names a leader settles it, so a silent server delays no read.
	answers := statusOfEach(ctx, c, known.Servers, func(answer *api.StatusResponse) bool { return answer.GetLeader() != 0 && !isForeign(answer) })
	return unappliedByAny(slices.DeleteFunc(answers, isForeign))
}

// unappliedByAny is unapplied for the member that has applied least, since any of them may have answered a read.
func unappliedByAny(answers []*api.StatusResponse) uint64 {
	last, applied := uint64(0), uint64(math.MaxUint64)
	for _, answer := range answers {
		switch {
		case answer.GetLeader() != 0:
			return 0
		case answer.GetCluster() != 0:
			last, applied = max(last, answer.GetLast()), min(applied, answer.GetApplied())
		}
	}
	return last - min(last, applied)
}

// unappliedWarning returns the warning about unapplied entries.
func unappliedWarning(entries uint64) string {
	return fmt.Sprintf("acknowledged changes may be missing: there is no leader, and the last %d entries of the log are not applied by every server", entries)
}
