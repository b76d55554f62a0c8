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
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// learnerTimeout is how long a learner may be silent, and take no entries, until its promotion fails. While it receives
// a snapshot it takes no entries, but is not silent.
const learnerTimeout = 30 * time.Second

// voterTimeout is how long voters may take to answer before a change that needs them is refused. A new leader has not
// heard from them yet.
const voterTimeout = time.Second

// A memberChange returns the wanted members for the present ones. It is called after each step, until nothing is left to
// change.
type memberChange func(now []server.MemberStatus) ([]server.MemberStatus, error)

// Promote implements [api.ClusterServer].
func (c *Manager) Promote(ctx context.Context, r *api.PromoteRequest) (*api.PromoteResponse, error) {
	_, err := c.changeMembers(ctx, func(now []server.MemberStatus) ([]server.MemberStatus, error) {
		at := slices.IndexFunc(now, func(m server.MemberStatus) bool { return m.ID == raft.ID(r.GetId()) })
		if at < 0 {
			return nil, apierror.New(protocol.NoSuchMember, fmt.Sprintf("the cluster has no server %d", r.GetId()))
		}
		now[at].Voter = true
		return now, nil
	})
	return &api.PromoteResponse{}, err
}

// Remove implements [api.ClusterServer]. A leader that is to be removed transfers its leadership first. Then the client
// has to repeat the request at the new leader, which the error names.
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

// isSuccessor reports whether a member has only the ID of the one that a request is for.
func isSuccessor(m raft.Member, r *api.RemoveRequest) bool {
	return m.ID == raft.ID(r.GetId()) && r.GetIncarnation() != 0 && m.Incarnation != r.GetIncarnation()
}

func successorError(r *api.RemoveRequest) error {
	return apierror.New(protocol.NoSuchMember,
		fmt.Sprintf("another server has ID %d by now, and stays a member: keep its directory", r.GetId()))
}

// changeMembers takes one step after the other until the wanted members are committed.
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

// markBegun adds to an error that a step of the change is in the log. The reason stays, since it tells clients whether
// to retry.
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

// confirmLeadership returns an error unless a majority still follows the leader of a term. A server that is cut off
// does not know of a later leader, or of its changes.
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

// startChange starts a change to other members.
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

// A refusedChange is retried for a while, because it may become possible.
type refusedChange struct {
	learners    learnerProgress
	silentSince time.Time // when voters were found not to answer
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

// ElectionTimeout is how long it takes a leader to notice that a voter is silent. To remove another voter before could
// stop the cluster for good.
func (c *Manager) ElectionTimeout() time.Duration {
	return cmp.Or(c.config.Settings.ElectionTimeout, 500*time.Millisecond) // the server's default
}

// removesVoter reports whether a change removes or demotes a voter.
func removesVoter(now, wanted []server.MemberStatus) bool {
	return slices.ContainsFunc(now, func(m server.MemberStatus) bool {
		return m.Voter && !slices.ContainsFunc(wanted, func(w server.MemberStatus) bool {
			return w.Member == m.Member && w.Voter
		})
	})
}

// isSilent reports whether a member is a voter that does not answer.
func isSilent(m server.MemberStatus) bool { return m.Voter && !m.Heard }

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

// learnerProgress is how much of the log the learners have, and since when.
type learnerProgress struct {
	match raft.Index
	since time.Time
}

// stalled reports whether no learner has taken an entry for a long time, and one is silent.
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
