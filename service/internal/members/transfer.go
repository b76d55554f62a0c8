package members

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// Transfer implements [api.ClusterServer]. It transfers leadership to the requested voter, or to the best other voter
// if the request names none, and waits until this server knows the new leader. It also succeeds if the requested voter
// leads already. Otherwise only the leader serves the request.
func (c *Manager) Transfer(ctx context.Context, r *api.TransferRequest) (*api.TransferResponse, error) {
	if c.config.BeforeTransfer != nil {
		c.config.BeforeTransfer(ctx)
	}
	started := false
	attempts := transferPacing{pause: 2 * c.ElectionTimeout()}
	status, err := poll.Status(ctx, c.server, func(status *server.Status) (bool, error) {
		switch {
		case status.Leader.ID != 0 &&
			(status.Leader.ID == raft.ID(r.GetTo()) || started && r.GetTo() == 0 && status.Role != raft.Leader):
			return true, nil
		// Only the leader can start a transfer. If the wrong server has taken over, the client asks that server again.
		case status.Role != raft.Leader && (!started || status.Leader.ID != 0):
			return false, apierror.NotLeader(status)
		case status.Role == raft.Leader:
			target := status.TransferTarget()
			if r.GetTo() != 0 {
				target = voter(status, raft.ID(r.GetTo()))
			}
			if target.ID == 0 {
				return false, apierror.New(protocol.NoSuchMember, "there is no such voter that could take over leadership")
			}
			if !attempts.isDue(status, target) {
				break
			}
			err := c.server.Transfer(ctx, target)
			if reason, _ := errorinfo.Reason(apierror.Of(err)); err != nil && reason != protocol.ChangePending {
				return false, apierror.Of(err)
			}
			started = true
			if err == nil {
				attempts.noteBegun()
			}
		}
		return false, nil
	})
	switch {
	case err != nil && started:
		err = markBegun(err)
	case err == nil && !started:
		err = c.confirmLeadership(ctx, status.Term)
	}
	if err != nil {
		return nil, err
	}
	return &api.TransferResponse{Leader: uint32(status.Leader.ID)}, nil
}

// A transferPacing spaces out the attempts of one transfer. The leader refuses commands during each attempt, so a voter
// that is dead or whose disk hangs would otherwise keep the cluster from serving until the request ends.
type transferPacing struct {
	pause time.Duration // is longer than an attempt that gets no response.
	dueAt time.Time     // is zero before the first attempt.
	goal  raft.Index    // is the commit index after the last pause, or 0 during that pause.
}

// isDue reports whether the leader may begin an attempt. After a failed attempt, the target must first show that it
// stores what was committed during the pause.
func (p *transferPacing) isDue(status *server.Status, target raft.Member) bool {
	switch {
	case p.dueAt.IsZero():
		return true
	case time.Now().Before(p.dueAt):
		return false
	}
	p.goal = cmp.Or(p.goal, status.Commit)
	return slices.ContainsFunc(status.Members, func(m server.MemberStatus) bool { return m.Member == target && m.Match >= p.goal })
}

func (p *transferPacing) noteBegun() {
	p.dueAt = time.Now().Add(p.pause)
	p.goal = 0
}

// voter returns the voter with the given ID, or the zero Member if there is no such voter.
func voter(status *server.Status, id raft.ID) raft.Member {
	for i := range status.Members {
		if m := &status.Members[i]; m.Voter && m.ID == id {
			return m.Member
		}
	}
	return raft.Member{}
}
