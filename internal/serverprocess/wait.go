package serverprocess

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/verdict"
	"github.com/driftless-raft/driftless/raft"
)

// Timeout bounds every wait, allowing for a busy machine.
const Timeout = time.Minute

// Sleep waits, unless the context ends.
func Sleep(ctx context.Context, length time.Duration) error {
	select {
	case <-time.After(length):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Until polls a condition, and returns the finding if it does not hold within
// [Timeout].
func Until(ctx context.Context, finding string, holds func(ctx context.Context) bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout, verdict.FindingError(finding))
	defer cancel()
	for !holds(ctx) {
		if err := Sleep(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// Status asks the server at an address how it sees itself and the cluster.
func Status(ctx context.Context, c *client.Client, address string) (*api.StatusResponse, error) {
	connection, err := c.At(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{})
}

// Leader waits until the servers at all addresses agree on one of them as
// leader and have all committed entries. It returns the leader's status. Other
// members may be down.
func Leader(ctx context.Context, c *client.Client, addresses []string) (leader *api.StatusResponse, err error) {
	err = Until(ctx, "the servers did not agree on a leader although no fault is active", func(ctx context.Context) bool {
		at, term, commit, asked := "", uint64(0), uint64(0), map[uint32]bool{}
		for _, address := range addresses {
			s, err := Status(ctx, c, address)
			if err != nil || s.GetLeader() == 0 || term != 0 && s.GetTerm() != term {
				return false
			}
			if s.GetLeader() == s.GetId() {
				at = address
			}
			term, commit, asked[s.GetId()] = s.GetTerm(), max(commit, s.GetCommit()), true
		}
		if at == "" {
			return false
		}
		var err error
		if leader, err = Status(ctx, c, at); err != nil || leader.GetRole() != raft.Leader.String() {
			return false
		}
		return !slices.ContainsFunc(leader.GetMembers(), func(m *api.Member) bool { return asked[m.GetId()] && m.GetMatch() < commit })
	})
	return leader, err
}
