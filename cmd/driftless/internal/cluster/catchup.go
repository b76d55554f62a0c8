package cluster

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
	"github.com/driftless-raft/driftless/internal/wording"
)

// followCatchUp makes a command show the progress of the new member that it is waiting for.
func followCatchUp(t *connect.Flags, id uint32) {
	t.NewVoter = id
	t.Progress = func(cluster *clusterview.Status) meter.Step { return catchUpOf(cluster, id) }
}

// catchUpOf says how much of the leader's data a member has.
func catchUpOf(cluster *clusterview.Status, id uint32) meter.Step {
	at := slices.IndexFunc(cluster.Servers, func(s clusterview.Server) bool { return s.ID == id && s.Answer != nil })
	if at < 0 {
		return meter.Step{Text: fmt.Sprintf("waiting for the leader to add server %d", id)}
	}
	if own := cluster.Servers[at].Answer; operator.IsLoading(own) {
		return meter.Step{Text: fmt.Sprintf("server %d is loading a snapshot", id)}
	} else if cluster.Servers[at].Lag != "" {
		return meter.Bytes(own.GetSnapshotBytes(), cluster.StoredBytes, fmt.Sprint("of a snapshot received by server ", id))
	}
	done := cluster.Servers[at].Last
	total := max(done, cluster.Newest.GetLast())
	return meter.Step{Text: fmt.Sprintf("server %d has %d of %s", id, done,
		wording.Plural(total, "entry")), Done: done, Total: total}
}
