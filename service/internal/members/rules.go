package members

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// Each server enforces its own access rules, and forwards requests with an operator's certificate. So a single member
// with different access rules, or with none, can expose the data of the whole cluster. This file keeps such a server
// from becoming a member, and reports a member whose access rules have come to differ. Servers compare the checksums
// that their statuses report.

const rulesComparisonInterval = 30 * time.Second

// checkOwnRules is the joining server's check. It returns an error if the member at an address has access rules that
// differ from this server's, and this server then stays empty. The argument known is a recent status of that member.
func (c *Manager) checkOwnRules(ctx context.Context, address string, known *api.StatusResponse) error {
	if checksumIn(known) == "" {
		return nil
	}
	return refuseForRules(lastingDifference(ctx, func() error {
		if later := c.briefStatusAt(ctx, address); later != nil {
			known = later
		}
		return access.Compare(checksumIn(known), c.config.Guard.Checksum())
	}))
}

// checkRulesOfNew is the leader's check. It returns an error if the leader has access rules, and a server that is not
// yet a member lacks them. The leader has to check too, because it can't know that the new server has checked.
func (c *Manager) checkRulesOfNew(ctx context.Context, newMember raft.Member, address string) error {
	if !c.config.Guard.HasRules() {
		return nil
	}
	status, err := c.server.Status(ctx)
	if err != nil || slices.ContainsFunc(status.Members, func(m server.MemberStatus) bool { return m.Member == newMember }) {
		return apierror.Of(err)
	}
	// The comparison gets only half of the time, because the change itself needs time too.
	if deadline, has := ctx.Deadline(); has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	difference := c.compareRules(ctx, newMember, address)
	// A server may be added before it runs. Its access rules are then compared later, by reportOtherRules.
	if errors.Is(difference, errRulesUnknown) {
		return nil
	}
	return refuseForRules(difference)
}

func refuseForRules(difference error) error {
	if difference == nil {
		return nil
	}
	return apierror.New(protocol.BadMembers, "the new server could expose the cluster's data, because "+difference.Error()+
		": give it the members' file in its setting access, or try again once a change has reached all servers")
}

// reportOtherRules periodically reports a problem for each member whose access rules differ from this server's, until
// the context ends. A member that does not respond keeps its last result. A server without access rules reports
// nothing.
func (c *Manager) reportOtherRules(ctx context.Context) {
	var differences map[raft.Member]error
	for c.config.Guard.HasRules() && poll.Pause(ctx, rulesComparisonInterval) == nil {
		status, err := c.server.Status(ctx)
		if err != nil {
			return
		}
		var found []problems.Problem
		earlier := differences
		differences = map[raft.Member]error{}
		for i := range status.Members {
			m := &status.Members[i]
			if m.Member == status.Identity.Self {
				continue
			}
			err := c.compareRules(ctx, m.Member, m.ClientAddress)
			if errors.Is(err, errRulesUnknown) {
				err = earlier[m.Member]
			}
			if err != nil {
				differences[m.Member] = err
				found = append(found, problems.Problem{Subject: m.ClientAddress, Facts: []any{m.ID, err}})
			}
		}
		c.config.Problems.Replace(problems.OtherRules, found...)
	}
}

var errRulesUnknown = errors.New("the server does not report its access rules")

// compareRules returns an error that says how another server's access rules differ from this server's, or nil if they
// are the same. It returns [errRulesUnknown] if that server never responds at the address.
func (c *Manager) compareRules(ctx context.Context, other raft.Member, address string) error {
	difference := errRulesUnknown
	return lastingDifference(ctx, func() error {
		answer := c.briefStatusAt(ctx, address)
		if raft.ID(answer.GetId()) == other.ID && answer.GetIncarnation() == other.Incarnation {
			difference = access.Compare(c.config.Guard.Checksum(), checksumIn(answer))
		}
		return difference
	})
}

// lastingDifference repeats a comparison until it succeeds, or for as long as a recent change of the access rules could
// explain the difference. It returns the last result.
func lastingDifference(ctx context.Context, compare func() error) error {
	for started := time.Now(); ; {
		if err := compare(); err == nil || time.Since(started) >= access.Patience ||
			poll.Pause(ctx, access.PollInterval/2) != nil {
			return err
		}
	}
}

// briefStatusAt returns the status of the server at a client address, or nil if no status arrives within
// [statusTimeout].
func (c *Manager) briefStatusAt(ctx context.Context, address string) *api.StatusResponse {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	answer, _ := c.config.Connections.StatusAt(ctx, address)
	return answer
}

func checksumIn(status *api.StatusResponse) string {
	return status.GetSettings()[protocol.AccessSetting]
}
