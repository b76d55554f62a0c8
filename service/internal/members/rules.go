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
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// Each server applies its own rules, and forwards as an operator. So one with other rules, or none, opens the whole
// cluster. This file keeps such a server from becoming a member, and reports a member that has become such a server.

const (
	// rulesPatience is how long two servers may differ after both have got the same file.
	rulesPatience           = 3 * guard.RulesInterval
	rulesComparisonInterval = 30 * time.Second
)

// checkOwnRules refuses to join the cluster of a member, whose status is known, with other rules. The server then stays
// empty.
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

// checkRulesOfNew is the leader's check, since a server before 0.10.0 makes none itself.
func (c *Manager) checkRulesOfNew(ctx context.Context, newMember raft.Member, address string) error {
	if !c.config.Guard.HasRules() {
		return nil
	}
	status, err := c.server.Status(ctx)
	if err != nil || slices.ContainsFunc(status.Members, func(m server.MemberStatus) bool { return m.Member == newMember }) {
		return apierror.Of(err)
	}
	if deadline, has := ctx.Deadline(); has { // The change itself needs time too.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	difference := c.compareRules(ctx, newMember, address)
	if errors.Is(difference, errRulesUnknown) { // A server may be added before it runs. It is compared again later.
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

// reportOtherRules keeps the members whose rules differ on the list of problems, until the context ends.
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

// compareRules returns how another server's rules differ from this one's, or errRulesUnknown if it stays silent.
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

// lastingDifference repeats a comparison for as long as a change of the rules may explain its error.
func lastingDifference(ctx context.Context, compare func() error) error {
	for started := time.Now(); ; {
		if err := compare(); err == nil || time.Since(started) >= rulesPatience ||
			poll.Pause(ctx, guard.RulesInterval/2) != nil {
			return err
		}
	}
}

// briefStatusAt returns nil if no server answers soon.
func (c *Manager) briefStatusAt(ctx context.Context, address string) *api.StatusResponse {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	answer, _ := c.config.Connections.StatusAt(ctx, address)
	return answer
}

func checksumIn(status *api.StatusResponse) string {
	return status.GetSettings()[protocol.AccessSetting]
}
