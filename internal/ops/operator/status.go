package operator

import (
	"context"
	"fmt"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/wording"
)

// Status returns the status of the target's cluster, or an error if the responses may describe another cluster. Servers
// of any cluster respond to a status request, and a membership change must not be based on the wrong cluster's status.
func (s *Session) Status(ctx context.Context) (*clusterview.Status, error) {
	replies := Poll(ctx, s.Client, s.Target.Servers, false)
	now, err := replies.Status()
	if err != nil {
		return nil, err
	}
	if doubt := s.Target.DoubtAbout(replies); doubt != "" {
		return nil, fmt.Errorf("nothing was done: %s: see 'driftless cluster status', and correct them with 'driftless context add'", doubt)
	}
	return now, nil
}

// DoubtAbout says why the cluster that replies describe may not be the target's cluster, or returns "". Until a context
// is first used, its cluster is the one that most responding servers belong to, as for a client.
func (t Target) DoubtAbout(replies clusterview.Replies) string {
	described, belong := replies.Best().GetCluster(), map[uint64]int{}
	if t.Cluster != 0 && described != t.Cluster {
		return fmt.Sprintf("%s is for cluster %s, and not all of its addresses belong to that cluster", t.Name, wording.ClusterName(t.Cluster))
	}
	for _, r := range replies {
		if cluster := r.Answer.GetCluster(); r.Given && cluster != 0 {
			belong[cluster]++
		}
	}
	for other, count := range belong {
		if t.Cluster == 0 && other != described && count >= belong[described] {
			return fmt.Sprintf("%s has addresses of both cluster %s and cluster %s", t.Name, wording.ClusterName(described), wording.ClusterName(other))
		}
	}
	return ""
}

// StatusIn returns what `cluster status` makes of replies. It warns if they may not be of the target's cluster.
func (t Target) StatusIn(replies clusterview.Replies) (*clusterview.Status, error) {
	now, err := replies.Status()
	if err != nil {
		return nil, err
	}
	if t.Cluster != 0 && now.Newest.GetCluster() == 0 {
		now.Warnings = append(now.Warnings, fmt.Sprintf("These were the addresses of cluster %s: "+
			"check that the servers have their disks before you create another.", wording.ClusterName(t.Cluster)))
	} else if doubt := t.DoubtAbout(replies); doubt != "" {
		now.Warnings = append(now.Warnings, "This may be the wrong cluster: "+doubt+
			". Name the servers that you mean with 'driftless context add'.")
	}
	return now, nil
}
