package keys

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// freshnessFlags holds the flags that choose the kind of read.
type freshnessFlags struct {
	Lease bool           `xor:"freshness" help:"Use the read lease, if the responding server is the leader and has one. The read is linearizable while clock drift stays within the server's --clock-error."`
	Stale *time.Duration `xor:"freshness" placeholder:"TIME" help:"Allow a stale read from any server, with data up to TIME old, such as 5s. 0 accepts any age."`
}

func (f *freshnessFlags) mode() client.Freshness {
	switch {
	case f.Stale != nil:
		return client.Stale(*f.Stale)
	case f.Lease:
		return client.Lease
	}
	return client.Linearizable
}

// warnOfMissedEntries warns if a stale read may have missed acknowledged changes. The command does not fail, because
// the caller has accepted stale data, and needs that data most during an outage.
func (f *freshnessFlags) warnOfMissedEntries(ctx context.Context, s cli.Streams, c *client.Client, known *connect.Context) {
	if entries := f.missedEntries(ctx, c, known); entries > 0 {
		fmt.Fprintln(s.Err, "driftless: "+clusterview.UnappliedWarning(entries))
	}
}

// missedEntries returns how many unapplied entries a stale read may have missed. Other reads miss none.
func (f *freshnessFlags) missedEntries(ctx context.Context, c *client.Client, known *connect.Context) uint64 {
	if f.Stale == nil {
		return 0
	}
	own := known.Cluster
	if own == 0 {
		asking, end := context.WithTimeout(ctx, clusterview.StatusTimeout)
		defer end()
		page, _ := c.Range(asking, connect.NoKeys) // Without a response, the cluster ID stays 0.
		own = page.Cluster
	}
	isForeign := func(answer *api.StatusResponse) bool { return own != 0 && answer.GetCluster() != own }
	// One response that names a leader is enough, so a silent server does not delay the read.
	answers := operator.StatusOfEach(ctx, c, known.Servers, func(answer *api.StatusResponse) bool { return answer.GetLeader() != 0 && !isForeign(answer) })
	return clusterview.UnappliedByAny(slices.DeleteFunc(answers, isForeign))
}
