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

// Snapshot implements [api.ClusterServer].
func (c *Manager) Snapshot(ctx context.Context, _ *api.SnapshotRequest) (*api.SnapshotResponse, error) {
	// The next version of a custom machine may apply commands differently, so all that are acknowledged must be covered.
	if c.config.Requests.Kind() == hosting.Custom {
		if err := c.server.Read(ctx, raft.Linearizable, func() {}); err != nil {
			return nil, apierror.Of(err)
		}
	}
	return c.SnapshotApplied(ctx)
}

// SnapshotApplied waits for a snapshot of all that this server has applied.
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

// FinalizeUpgrade implements [api.ClusterServer].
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
			return false, nil // the leader may not have heard yet from a member that was just started
		}
		return true, apierror.Of(err)
	})
	if err != nil {
		return nil, err
	}
	now, _ := c.server.Status(ctx) // The upgrade is final all the same.
	response.MachineVersion = now.MachineVersion
	return response, nil
}

// firstJoinsTime is how long the other service.Config.Members may need to join a cluster that this server has created.
const firstJoinsTime = 10 * time.Second

// awaitsFirstMembers reports whether some are about to join. An upgrade that is final without them may stop them.
func (c *Manager) awaitsFirstMembers(ctx context.Context) bool {
	created := c.bootstrappedAt.Load()
	if len(c.config.Members) == 0 || created == nil || time.Since(*created) > firstJoinsTime {
		return false
	}
	now, err := c.server.Status(ctx)
	return err == nil && len(now.Members) < len(c.config.Members)
}
