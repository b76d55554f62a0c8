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

// Add implements [api.ClusterServer]. It adds a server as a learner and, if the request asks for a voter, promotes the
// learner once it has caught up. It waits until these changes are committed, and a voter has loaded the state. Only the
// leader serves the request.
//
// An earlier incarnation with the same ID is replaced, but only if it has stopped responding.
func (c *Manager) Add(ctx context.Context, r *api.AddRequest) (*api.AddResponse, error) {
	newMember := raft.Member{ID: raft.ID(r.GetId()), Incarnation: r.GetIncarnation()}
	if newMember.ID == 0 || newMember.Incarnation == 0 || r.GetAddress() == "" {
		return nil, apierror.New(protocol.BadRequest, "a member needs an id, an incarnation and an address; Join fills them in")
	}
	// No server is added during a key-by-key restore, because it would not know of the restore and would serve clients.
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
			// The cluster is full, so the old member must be removed in a step of its own to free its slot.
			return wanted, nil
		case at < 0:
			return append(wanted, server.MemberStatus{Member: newMember, Learner: true}), nil
		}
		added = true
		wanted[at].Voter = wanted[at].Voter || r.GetVoter()
		return wanted, nil
	})
	// The server has become a member, perhaps through an earlier attempt of the same request.
	if err != nil && added {
		err = markBegun(err)
	}
	if err == nil && r.GetVoter() {
		err = c.awaitLoaded(ctx, newMember)
	}
	if err != nil {
		return nil, err
	}
	return &api.AddResponse{Cluster: status.Identity.Cluster, Members: apistatus.Members(&status)}, nil
}

// awaitFreeID waits until no other member has the new member's ID, or that other member has been silent for a while. It
// returns an error if the other member keeps responding. The minimum wait protects a server that was just added with
// the same ID from being replaced before it could respond.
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
