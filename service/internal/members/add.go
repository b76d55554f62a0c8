package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// Add implements [api.ClusterServer].
func (c *Manager) Add(ctx context.Context, r *api.AddRequest) (*api.AddResponse, error) {
	newMember := raft.Member{ID: raft.ID(r.GetId()), Incarnation: r.GetIncarnation()}
	if newMember.ID == 0 || newMember.Incarnation == 0 || r.GetAddress() == "" {
		return nil, apierror.New(protocol.BadRequest, "a member needs an id, an incarnation and an address; Join fills them in")
	}
	// A new member would not know of the restore, and serve clients.
	if err := c.config.Requests.AdmitCall(ctx, "", nil); err != nil {
		return nil, err
	}
	if _, pending := c.additions.LoadOrStore(newMember.ID, nil); pending {
		return nil, apierror.New(protocol.ChangePending, fmt.Sprintf("another request is adding server %d", newMember.ID))
	}
	defer c.additions.Delete(newMember.ID)
	if err := c.awaitFreeID(ctx, newMember); err != nil {
		return nil, err
	}
	if err := c.checkRulesOfNew(ctx, newMember, r.GetClientAddress()); err != nil {
		return nil, err
	}
	if err := c.server.Introduce(ctx, newMember.ID, r.GetAddress(), r.GetClientAddress()); err != nil {
		return nil, apierror.Of(err)
	}
	added := false
	status, err := c.changeMembers(ctx, func(now []server.MemberStatus) ([]server.MemberStatus, error) {
		wanted := slices.DeleteFunc(now, func(m server.MemberStatus) bool {
			return m.ID == newMember.ID && m.Member != newMember
		})
		at := slices.IndexFunc(wanted, func(m server.MemberStatus) bool { return m.Member == newMember })
		switch {
		case at < 0 && added:
			return nil, apierror.New(protocol.NoSuchMember, fmt.Sprintf("another request has removed server %d again",
				newMember.ID))
		case len(now) == raft.MaxMembers && len(wanted) < len(now):
			return wanted, nil // the old member's slot is free only after its removal
		case at < 0:
			return append(wanted, server.MemberStatus{Member: newMember, Learner: true}), nil
		}
		added = true
		wanted[at].Voter = wanted[at].Voter || r.GetVoter()
		return wanted, nil
	})
	if err != nil && added { // perhaps by an earlier attempt
		err = markBegun(err)
	}
	if err != nil {
		return nil, err
	}
	return &api.AddResponse{Cluster: status.Identity.Cluster, Members: apistatus.Members(&status)}, nil
}

// awaitFreeID returns nil once no other member has a new member's ID, or only one that has been silent for a while. A
// server that was added just now, with the same ID, is not replaced before it could answer.
func (c *Manager) awaitFreeID(ctx context.Context, newMember raft.Member) error {
	started := time.Now()
	_, err := poll.Status(ctx, c.server, func(status *server.Status) (bool, error) {
		if status.Role != raft.Leader {
			return false, apierror.NotLeader(status)
		}
		at := slices.IndexFunc(status.Members, func(m server.MemberStatus) bool {
			return m.ID == newMember.ID && m.Member != newMember
		})
		waited := time.Since(started)
		switch {
		case at < 0, waited >= voterTimeout && !status.Members[at].Heard:
			return true, nil
		case waited >= voterTimeout+2*c.ElectionTimeout():
			return false, apierror.New(protocol.BadMembers,
				fmt.Sprintf("another server has ID %d, and answers: stop it before you replace it, or choose another ID",
					newMember.ID))
		}
		return false, nil
	})
	return err
}
