package members

import (
	"context"
	"errors"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// Snapshot implements [api.ClusterServer]. It takes a snapshot on this server, and waits until the snapshot is
// complete. With a custom state machine, the snapshot includes every command that the cluster has acknowledged so far.
func (c *Manager) Snapshot(ctx context.Context, _ *api.SnapshotRequest) (*api.SnapshotResponse, error) {
	// The next version of a custom state machine may apply commands differently, so it must not have to apply an
	// acknowledged command again. The linearizable read makes this server apply all of them first.
	if c.config.Requests.Kind() == hosting.Custom {
		if err := c.server.Read(ctx, raft.Linearizable, func() {}); err != nil {
			return nil, apierror.Of(err)
		}
	}
	return c.SnapshotApplied(ctx)
}

// SnapshotApplied waits until a snapshot includes every entry that this server has applied so far, and starts a
// snapshot if necessary. Unlike [Manager.Snapshot], it never needs a leader.
func (c *Manager) SnapshotApplied(ctx context.Context) (*api.SnapshotResponse, error) {
	before, err := c.server.Status(ctx)
	if err != nil {
		return nil, apierror.Of(err)
	}
	var status server.Status
	err = poll.Until(ctx, func() (done bool, err error) {
		var refused *server.Error
		if err := c.server.Compact(ctx); errors.As(err, &refused) && refused.Code != raft.SnapshotPending &&
			!errors.Is(err, server.ErrNothingToCompact) {
			return false, apierror.Of(err)
		}
		status, err = c.server.Status(ctx)
		return status.Snapshot >= before.Applied, apierror.Of(err)
	})
	if err != nil {
		return nil, err
	}
	return &api.SnapshotResponse{Index: uint64(status.Snapshot)}, nil
}

// FinalizeUpgrade implements [api.ClusterServer]. It raises the cluster's feature level and state machine version to
// the newest that any member supports, and returns both. It is refused unless all members support them. Only the leader
// serves the request.
func (c *Manager) FinalizeUpgrade(
	ctx context.Context, _ *api.FinalizeUpgradeRequest,
) (*api.FinalizeUpgradeResponse, error) {
	started, response := time.Now(), &api.FinalizeUpgradeResponse{}
	err := poll.Until(ctx, func() (done bool, err error) {
		if c.awaitsFirstMembers(ctx) {
			return false, nil
		}
		response.Release, err = c.server.FinalizeUpgrade(ctx)
		if errors.Is(err, server.ErrNotUpgraded) && time.Since(started) < voterTimeout+c.ElectionTimeout() {
			// The leader may not have heard yet from a member that was just started.
			return false, nil
		}
		return true, apierror.Of(err)
	})
	if err != nil {
		return nil, err
	}
	// An error is ignored, because the upgrade is final all the same.
	now, _ := c.server.Status(ctx)
	response.MachineVersion = now.MachineVersion
	return response, nil
}

// firstJoinsTime is how long the other servers of [Config.Members] may need to join a cluster that this server has
// bootstrapped.
const firstJoinsTime = 10 * time.Second

// awaitsFirstMembers reports whether this server has just bootstrapped the cluster, and other servers of
// [Config.Members] are about to join. An upgrade that is finalized without them could lock them out, if their binaries
// are older.
func (c *Manager) awaitsFirstMembers(ctx context.Context) bool {
	created := c.bootstrappedAt.Load()
	if len(c.config.Members) == 0 || created == nil || time.Since(*created) > firstJoinsTime {
		return false
	}
	now, err := c.server.Status(ctx)
	return err == nil && len(now.Members) < len(c.config.Members)
}
