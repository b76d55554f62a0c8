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

// A service with an in-memory custom state machine takes a last snapshot when it is closed, so that its next start need
// not replay commands from the log, which another version of the state machine might apply differently. The snapshot
// has to catch up with a log that may still grow, so Close goes through these steps, each with a time limit:
//
//   - It rejects new commands, and waits for the pending commands.
//   - It transfers leadership, so that clients can continue at another server.
//   - It applies what the leader has committed, and takes a snapshot. It repeats this step if more commands have
//     arrived.
//
// If a step fails, nothing is lost: a command that the snapshot lacks is still in the log.
const (
	// lastSnapshotTimeout limits these steps if the context of Close has no deadline. It leaves time for the transfer
	// of leadership before Docker kills the process, which it does after 10 seconds.
	lastSnapshotTimeout = 5 * time.Second
	// lastSnapshotsMax limits how many snapshots Close takes while commands keep arriving from the leader. The commands
	// stop if the leader is being closed too, but otherwise they may never stop.
	lastSnapshotsMax = 3
)

// saveCustomMachine takes the last snapshot if the service runs a custom state machine without a database. It logs a
// warning if the snapshot may lack commands.
func (s *Service) saveCustomMachine(ctx context.Context) {
	custom, is := s.machine.(*hosted.Custom)
	if is && custom.Described().Program.Database == nil && (ctx.Err() != nil || !s.takeLastSnapshot(ctx, custom)) {
		s.logger.WarnContext(ctx, "the snapshot at shutdown may lack the newest commands")
	}
}

// takeLastSnapshot goes through the steps above, and reports whether the snapshot is known to include all commands in
// the log.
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
	// A leader that rejects commands would block all clients.
	_, _ = s.members.Transfer(waiting, &api.TransferRequest{})
	for range lastSnapshotsMax {
		// If the read fails for lack of a leader, the snapshot includes what has been applied so far.
		_ = s.server.Read(waiting, raft.Linearizable, func() {})
		// The error can be ignored, because the server logs a failure of the state machine and a full disk.
		_, _ = s.members.SnapshotApplied(limited)
		status, err := s.server.Status(ctx)
		if err != nil || status.Applied >= status.Last && status.Snapshot >= custom.LastCommand() {
			return err == nil
		}
	}
	return false
}

// finishCommands waits until no command is pending. A leader also waits until all responsive members have its whole
// log, because those members may be about to take their own last snapshots.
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
