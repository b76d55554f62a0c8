package server

import (
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/handover"
)

// Transfer starts to transfer leadership to another voter, such as [Status.TransferTarget]. The zero Member cancels a
// transfer. Transfer returns when the transfer has begun, so check [Status.Leader] to see whether it has succeeded.
//
// The leader refuses commands during a transfer, so it begins none that is bound to fail. Transfer is refused with
// [raft.NotCaughtUp], and an error that names the cause, if the voter does not respond, has a state machine that hangs or
// data that is in doubt, or has a full log while the leader has room. For a voter that lags, Transfer first waits for up to
// ten election timeouts, during which the leader accepts commands.
//
// Transfer is refused with [raft.NotLeader] on other servers than the leader, with [raft.NotVoter] if the target is not
// another voter, and with [raft.Transferring] during a transfer to a different voter.
func (s *Server) Transfer(ctx context.Context, to raft.Member) error {
	giveUpAt := time.Now().Add(s.config.handoverLagMax())
	for {
		var outcome attempt
		err := s.askCore(ctx, func(m *mainLoop) raft.Code {
			if members, _ := m.driver.Node().Configuration(); members.Find(to) == 0 {
				return m.driver.Transfer(to).Code // The core cancels the transfer, or refuses.
			}
			outcome = m.successor.handOver(handover.Requested, to.ID)
			return raft.OK
		})
		if err != nil || outcome.refusal == nil {
			return err
		}
		if !outcome.hasHope || outcome.refusal.Code != raft.NotCaughtUp || time.Now().After(giveUpAt) {
			return outcome.refusal
		}
		if !s.pauseHandover(ctx) {
			return &Error{Code: raft.NotCaughtUp, Err: fmt.Errorf("%w: %w", outcome.refusal.Err, ctx.Err())}
		}
	}
}

// HandOver implements [hosting.Server].
func (s ownedServer) HandOver(ctx context.Context, to raft.ID) error {
	var outcome attempt
	err := s.inLoop(ctx, func(m *mainLoop) { outcome = m.successor.handOver(handover.Requested, to) })
	if err != nil || outcome.refusal == nil {
		return err
	}
	return outcome.refusal
}

// transferAway hands over until another server leads, there is no hope, or ctx ends.
//
// A server that has lost the leadership stays until it has stored and sent its vote. On slow disks it may have asked two
// voters, and neither can win without that vote.
func (s *Server) transferAway(ctx context.Context) {
	goesOn, neededAt := false, time.Time{}
	try := func(m *mainLoop) {
		hasHope := m.successor.handOver(handover.CannotServe, 0).hasHope
		if hasHope || m.successor.isStoringVote() {
			neededAt = time.Now()
		}
		// The short grace covers the moments before the vote reaches the disk, and before it reaches the network.
		goesOn = hasHope || time.Since(neededAt) < s.config.Heartbeat/4 && m.driver.Node().Leader().ID == 0
	}
	for s.inLoop(ctx, try) == nil && goesOn {
		if !s.pauseHandover(ctx) {
			return
		}
	}
}

// pauseHandover waits between two calls of [successor.handOver]. It returns false if ctx has ended.
func (s *Server) pauseHandover(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-s.ended:
	case <-time.After(s.config.Heartbeat / 8):
	}
	return ctx.Err() == nil
}
