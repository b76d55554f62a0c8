package service

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

const (
	// lastSnapshotTimeout leaves time for the transfer of leadership before Docker kills the process, after 10 seconds.
	lastSnapshotTimeout = 5 * time.Second
	// lastSnapshotsMax is how many snapshots Close takes while commands arrive from the leader. Those end if the leader is
	// being closed, too, and otherwise never.
	lastSnapshotsMax = 3
)

// saveCustomMachine refuses further commands for a custom machine, and takes a snapshot of all others. If that fails, the
// log still has them.
func (s *Service) saveCustomMachine(ctx context.Context) {
	custom, is := s.machine.(*hosted.Custom)
	if is && custom.Described().Program.Database == nil && (ctx.Err() != nil || !s.takeLastSnapshot(ctx, custom)) {
		s.logger.WarnContext(ctx, "the last snapshot may lack commands")
	}
}

// takeLastSnapshot reports whether the snapshot is known to have all commands of the log.
func (s *Service) takeLastSnapshot(ctx context.Context, custom *hosted.Custom) bool {
	s.requests.RefuseCommands()
	timeout := lastSnapshotTimeout
	if deadline, has := ctx.Deadline(); has {
		timeout = time.Until(deadline) / 2
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s.finishCommands(limited, min(timeout, lastSnapshotTimeout)/8)

	waiting, end := context.WithTimeout(limited, min(timeout, lastSnapshotTimeout)/4)
	defer end()
	_, _ = s.members.Transfer(waiting, &api.TransferRequest{}) // a leader that refuses commands would stop all clients
	for range lastSnapshotsMax {
		_ = s.server.Read(waiting, raft.Linearizable, func() {}) // without a leader, the snapshot has what was applied
		_, _ = s.members.SnapshotApplied(limited)                // the server logs a faulty machine and a full disk
		status, err := s.server.Status(ctx)
		if err != nil || status.Applied >= status.Last && status.Snapshot >= custom.LastCommand() {
			return err == nil
		}
	}
	return false
}

// finishCommands waits until no command is pending. A leader also waits until the members that answer have its log,
// because they may be about to take their last snapshots.
func (s *Service) finishCommands(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = poll.Until(ctx, func() (bool, error) {
		pending, _ := s.requests.InUse()
		return pending == 0, nil
	})
	_, _ = poll.Status(ctx, s.server, func(status *server.Status) (bool, error) {
		lags := func(m server.MemberStatus) bool {
			return m.Heard && m.Member != status.Identity.Self && m.Match < status.Last
		}
		return status.Role != raft.Leader || !slices.ContainsFunc(status.Members, lags), nil
	})
}
