package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// Changing the membership
//
// Raft allows one change at a time, and the core refuses a change that is unsafe for the moment, such as the promotion
// of a learner that lags behind. Other requests may change the members meanwhile. So a request does not plan its steps
// ahead. It supplies a [memberChange], and [Manager.changeMembers] repeats this loop on the leader:
//
//   1. Wait until the configuration is settled, which means committed and not joint.
//   2. Ask the memberChange for the wanted members, and return if they equal the current members.
//   3. Propose the wanted members. A [refusedChange] decides whether a refusal is worth another attempt.
//
// The server refuses the proposal if the configuration has changed since step 1, so a proposal never undoes a change
// that it has not seen.

// learnerTimeout is how long a learner may be silent, and store no entries, before its promotion fails. Both conditions
// are needed, because a learner that is receiving a snapshot stores no entries but is not silent.
const learnerTimeout = 30 * time.Second

// voterTimeout is how long the leader waits to hear from voters before it refuses a change that needs them. The wait is
// for a new leader, which has not heard from any voter yet.
const voterTimeout = time.Second

// A memberChange returns the wanted members, given the current members. It may modify its argument. It is called again
// after each step, until it returns the members unchanged.
type memberChange func(now []server.MemberStatus) ([]server.MemberStatus, error)

// Promote implements [api.ClusterServer]. It makes a learner a voter, and waits until the change is committed and the
// server has loaded the state. Only the leader serves the request.
func (c *Manager) Promote(ctx context.Context, r *api.PromoteRequest) (*api.PromoteResponse, error) {
	var promoted raft.Member
	_, err := c.changeMembers(ctx, func(now []server.MemberStatus) ([]server.MemberStatus, error) {
		at := slices.IndexFunc(now, func(m server.MemberStatus) bool { return m.ID == raft.ID(r.GetId()) })
		if at < 0 {
			return nil, apierror.New(protocol.NoSuchMember, fmt.Sprintf("the cluster has no server %d", r.GetId()))
		}
		now[at].Voter, promoted = true, now[at].Member
		return now, nil
	})
	if err == nil {
		err = c.awaitLoaded(ctx, promoted)
	}
	return &api.PromoteResponse{}, err
}

// awaitLoaded waits until a new voter has loaded the cluster's state. A third or a fifth voter gets its vote before that,
// but a caller that replaces one server after another must not go on until the server can be relied on.
func (c *Manager) awaitLoaded(ctx context.Context, voter raft.Member) error {
	heardAt := time.Now()
	_, err := poll.Status(ctx, c.server, func(status *server.Status) (bool, error) {
		switch {
		case c.config.Owned.HasLoaded(ctx, voter):
			return true, nil
		case status.Role != raft.Leader:
			return false, apierror.NotLeader(status)
		case slices.ContainsFunc(status.Members, func(m server.MemberStatus) bool { return m.Member == voter && m.Heard }):
			heardAt = time.Now()
		case time.Since(heardAt) >= learnerTimeout:
			return false, apierror.New(protocol.NotCaughtUp,
				fmt.Sprintf("server %d has its vote, but has gone silent before it has loaded the state: see its log", voter.ID))
		}
		return false, nil
	})
	if err != nil {
		return markBegun(err)
	}
	return nil
}

// Remove implements [api.ClusterServer]. It removes a member, and waits until the change is committed. It also succeeds
// if no member has the ID. Only the leader serves the request.
//
// A leader that is asked to remove itself transfers its leadership first. The client then has to repeat the request at
// the new leader, which the error names.
func (c *Manager) Remove(ctx context.Context, r *api.RemoveRequest) (*api.RemoveResponse, error) {
	status, err := c.server.Status(ctx)
	if err != nil {
		return nil, apierror.Of(err)
	}
	if status.Role == raft.Leader && status.Identity.Self.ID == raft.ID(r.GetId()) {
		if isSuccessor(status.Identity.Self, r) {
			return nil, successorError(r)
		}
		if status.TransferTarget().ID == 0 {
			return nil, apierror.New(protocol.BadMembers,
				fmt.Sprintf("server %d leads, and hears from no voter that could take over", r.GetId()))
		}
		if _, err := c.Transfer(ctx, &api.TransferRequest{}); err != nil {
			return nil, err
		}
	}
	_, err = c.changeMembers(ctx, func(now []server.MemberStatus) ([]server.MemberStatus, error) {
		if slices.ContainsFunc(now, func(m server.MemberStatus) bool { return isSuccessor(m.Member, r) }) {
			return nil, successorError(r)
		}
		return slices.DeleteFunc(now, func(m server.MemberStatus) bool { return m.ID == raft.ID(r.GetId()) }), nil
	})
	return &api.RemoveResponse{}, err
}

// isSuccessor reports whether a member has the ID that a request names, but another incarnation. Such a member has
// replaced the server that the request is meant to remove.
func isSuccessor(m raft.Member, r *api.RemoveRequest) bool {
	return m.ID == raft.ID(r.GetId()) && r.GetIncarnation() != 0 && m.Incarnation != r.GetIncarnation()
}

func successorError(r *api.RemoveRequest) error {
	return apierror.New(protocol.NoSuchMember,
		fmt.Sprintf("another server has ID %d by now, and stays a member: keep its directory", r.GetId()))
}

// changeMembers proposes one change after another until the wanted members are committed. It returns the last status
// that it has seen.
func (c *Manager) changeMembers(ctx context.Context, wanted memberChange) (server.Status, error) {
	var refused refusedChange
	started, isDoneAlready, begun := time.Now(), true, false
	status, err := poll.Status(ctx, c.server, func(status *server.Status) (bool, error) {
		if status.Role != raft.Leader {
			return false, apierror.NotLeader(status)
		}
		if !status.Settled {
			return false, nil
		}
		members, err := wanted(slices.Clone(status.Members))
		if err != nil || slices.Equal(members, status.Members) {
			return true, err
		}
		isDoneAlready = false
		err = c.startChange(ctx, status, members, started)
		begun = begun || err == nil
		return false, refused.check(err, status, members)
	})
	if err != nil && begun {
		return status, markBegun(err)
	}
	if err == nil && isDoneAlready {
		err = c.confirmLeadership(ctx, status.Term)
	}
	return status, err
}

// markBegun marks an error to say that a step of the change has been taken, so the client can't assume that nothing has
// changed. The error keeps its reason, because the reason tells clients whether to retry.
func markBegun(err error) error {
	reason, details := errorinfo.Reason(err)
	if reason == protocol.OutcomeUnknown || details[protocol.Begun] != "" {
		return err
	}
	message := "the change has begun: " + strings.TrimPrefix(status.Convert(err).Message(), nothingChanged)
	if details["leader"] == "" {
		return apierror.New(reason, message, protocol.Begun, "true")
	}
	return apierror.New(reason, message, protocol.Begun, "true", "leader", details["leader"], protocol.LeaderAddress,
		details[protocol.LeaderAddress])
}

// confirmLeadership returns an error unless a quorum still follows the leader of the given term. A server that is cut
// off does not know of a later leader, or of the changes that such a leader has made.
func (c *Manager) confirmLeadership(ctx context.Context, term raft.Term) error {
	if err := c.server.Read(ctx, raft.Linearizable, nil); err != nil {
		return apierror.Of(err)
	}
	status, err := c.server.Status(ctx)
	if err == nil && (status.Leader.ID == 0 || status.Term != term) {
		return apierror.NotLeader(&status)
	}
	return apierror.Of(err)
}

// startChange proposes a configuration with the given members, and does not wait for its commit. It refuses to remove a
// voter until an election timeout after the request arrived, because a voter that has just failed still looks alive.
func (c *Manager) startChange(
	ctx context.Context, now *server.Status, members []server.MemberStatus, requested time.Time,
) error {
	switch {
	case len(members) > raft.MaxMembers:
		return apierror.New(protocol.TooManyMembers, fmt.Sprintf("the cluster has %d members, which is the maximum",
			raft.MaxMembers))
	case removesVoter(now.Members, members) && time.Since(requested) < c.ElectionTimeout():
		return apierror.New(protocol.ChangePending, "the leader has not heard yet from the servers that would remain")
	}
	return apierror.Of(c.config.Owned.Change(ctx, configurationOf(members), now.Commit))
}

// A refusedChange tracks the refusals of one request. A refused change is retried for a while, because a learner may
// catch up, or a voter may respond.
type refusedChange struct {
	learners learnerProgress
	// silentSince is when the change was first refused because too few voters respond.
	silentSince time.Time
}

// check returns the refusal if it is final, and nil if the change has started or should be retried.
func (c *refusedChange) check(refusal error, status *server.Status, members []server.MemberStatus) error {
	switch reason, _ := errorinfo.Reason(refusal); reason {
	case protocol.ChangePending, protocol.Busy:
	case protocol.NotCaughtUp:
		if c.learners.stalled(status) {
			return refusal
		}
	case protocol.NoQuorum:
		if c.silentSince.IsZero() {
			c.silentSince = time.Now()
		}
		if time.Since(c.silentSince) >= voterTimeout && slices.ContainsFunc(members, isSilent) {
			return apierror.New(protocol.NoQuorum, noQuorumMessage(members))
		}
	default:
		return refusal
	}
	return nil
}

// ElectionTimeout returns the server's election timeout, with the default filled in. A leader needs that long to notice
// that a voter is silent, and removing another voter before then could stop the cluster permanently.
func (c *Manager) ElectionTimeout() time.Duration {
	// The default must equal that of package server.
	return cmp.Or(c.config.Settings.ElectionTimeout, 500*time.Millisecond)
}

// removesVoter reports whether a change removes or demotes a voter.
func removesVoter(now, wanted []server.MemberStatus) bool {
	return slices.ContainsFunc(now, func(m server.MemberStatus) bool {
		return m.Voter && !slices.ContainsFunc(wanted, func(w server.MemberStatus) bool {
			return w.Member == m.Member && w.Voter
		})
	})
}

// isSilent reports whether a member is a voter from which the leader has not heard recently.
func isSilent(m server.MemberStatus) bool { return m.Voter && !m.Heard }

// nothingChanged begins the message of a refusal. [markBegun] removes it if an earlier step did change something.
const nothingChanged = "nothing was changed: "

// noQuorumMessage explains why a cluster of these members would have no quorum.
func noQuorumMessage(members []server.MemberStatus) string {
	voters, silent := 0, []string(nil)
	for i := range members {
		if !members[i].Voter {
			continue
		}
		voters++
		if !members[i].Heard {
			silent = append(silent, strconv.FormatUint(uint64(members[i].ID), 10))
		}
	}
	return fmt.Sprintf(nothingChanged+"of the %d remaining voters, these do not answer: %s. Without a majority the "+
		"cluster would stop permanently. Start them, or remove or replace them first", voters,
		strings.Join(silent, ", "))
}

func configurationOf(members []server.MemberStatus) *raft.Configuration {
	return (&server.Status{Members: members}).Configuration()
}

// A learnerProgress records the sum of the learners' match indexes, and when the learners last showed a sign of life.
type learnerProgress struct {
	match raft.Index
	since time.Time
}

// stalled updates the progress from a status. It reports whether, for all of [learnerTimeout], no learner has stored an
// entry and some learner has been silent.
func (l *learnerProgress) stalled(status *server.Status) bool {
	match, silent := raft.Index(0), false
	for i := range status.Members {
		if m := &status.Members[i]; m.Learner {
			match += m.Match
			silent = silent || !m.Heard
		}
	}
	if match != l.match || !silent || l.since.IsZero() {
		*l = learnerProgress{match, time.Now()}
	}
	return time.Since(l.since) >= learnerTimeout
}
