package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/raft"
)

// AddVoter asks the leader to add a server that has called [Server.Join], and listens for peers at an address. That is
// a learner until it has caught up. It replaces a member with the same ID that no longer answers, such as the same
// server before it lost its disk. After an error, call it again at the leader to continue. That call may correct
// the address of a learner that does not answer.
func (s *Server) AddVoter(ctx context.Context, member raft.Member, address string) error {
	var reached time.Time
	mayCorrect := address != ""
	return s.changeMembers(ctx, func(now *Status) (bool, error) {
		switch at := now.indexOf(member.ID); {
		case at >= 0 && now.Members[at].Member == member && now.Members[at].Voter && now.Settled:
			return true, nil
		case at >= 0 && now.Members[at].Member == member:
			learner := &now.Members[at]
			learner.Voter = true
			// A member that answers has told its own address. Its next handshake does so again, and a second
			// correction would only fill the log.
			if mayCorrect && !learner.Heard && learner.Address != address {
				err := s.Introduce(ctx, member.ID, address, learner.ClientAddress)
				mayCorrect = err != nil
				return false, err
			}
		case at < 0 && len(now.Members) < raft.MaxMembers:
			now.Members = append(now.Members, MemberStatus{Member: member})
			return false, s.Introduce(ctx, member.ID, address, "")
		case now.Role != raft.Leader: // The core refuses, and names the leader.
		case at < 0:
			return false, &Error{Code: raft.BadConfiguration, Err: errClusterFull}
		case reached.IsZero(): // The silent member may only be restarting, so it goes only for one that runs.
			reached = time.Now()
			return false, cmp.Or[error](s.checkListens(ctx, address), errNotYet)
		case time.Since(reached) <= 3*s.config.ElectionTimeout: // Silence shows after two, and a new member needs time.
			return false, errNotYet
		case now.Members[at].Heard:
			return false, &Error{Code: raft.BadConfiguration, Err: errIDInUse}
		default:
			now.Members = slices.Delete(now.Members, at, at+1)
		}
		return false, nil
	})
}

func (s *Server) checkListens(ctx context.Context, address string) error {
	connection, err := s.config.host.dial(ctx, address)
	if err != nil {
		return &Error{Code: raft.BadConfiguration, Err: fmt.Errorf("another member has that ID, and the new server is down: %w", err)}
	}
	_ = connection.Close() // Nothing was written.
	return nil
}

// Remove asks the leader to remove a member, which may be itself, and returns when that is committed or there is no such
// member. It is refused with [raft.NoQuorum] if too few of the remaining voters answer. After an error, call it again at
// the leader to continue.
func (s *Server) Remove(ctx context.Context, id raft.ID) error {
	begun, wasMember := time.Now(), false
	return s.changeMembers(ctx, func(now *Status) (bool, error) {
		switch at := now.indexOf(id); {
		case at < 0 && wasMember && now.Settled:
			return true, nil
		case now.Role != raft.Leader: // The core refuses, and names the leader.
		case at < 0: // A leader that is cut off may not know the member.
			return true, s.confirmTerm(ctx, now.Term)
		case now.Members[at].Voter && time.Since(begun) < s.config.ElectionTimeout:
			return false, errNotYet // The core may not have noticed yet that a voter which must remain is gone.
		default:
			now.Members, wasMember = slices.Delete(now.Members, at, at+1), true
		}
		return false, nil
	})
}

var (
	errClusterFull = errors.New("the cluster is full")
	errIDInUse     = errors.New("another member has that ID, and answers: stop it, or choose another ID")
	errNotYet      = &Error{Code: raft.ChangePending}
)

// changeMembers takes one step after the other. A step changes the members in a status, unless it finds nothing to do.
func (s *Server) changeMembers(ctx context.Context, step func(now *Status) (done bool, err error)) error {
	passing := []raft.Code{raft.ChangePending, raft.NotCaughtUp, raft.TermNotCommitted, raft.TooMuchUncommitted}
	for hasBegun := false; ; {
		now, err := s.Status(ctx)
		if err == nil && (now.Settled || now.Role != raft.Leader) {
			var done bool
			done, err = step(&now)
			if done {
				return err
			}
			if err == nil {
				err = ownedServer{s}.Change(ctx, now.Configuration(), now.Last)
				hasBegun = hasBegun || err == nil
			}
		}
		if refused, is := errors.AsType[*Error](err); is && !slices.Contains(passing, refused.Code) {
			failure := *refused
			failure.Unknown = failure.Unknown || hasBegun
			return &failure
		}
		if !environment.Sleep(ctx, s.config.Heartbeat) {
			return &Error{Unknown: true, Err: outcome.Cause(ctx)}
		}
	}
}

// confirmTerm returns an error unless a majority still follows the leader of a term.
func (s *Server) confirmTerm(ctx context.Context, term raft.Term) error {
	if err := s.Read(ctx, raft.Linearizable, nil); err != nil {
		return err
	}
	return s.askCore(ctx, func(m *mainLoop) raft.Code {
		if m.driver.Node().Term() != term {
			return raft.NotLeader
		}
		return raft.OK
	})
}

// indexOf returns the place of a member, or -1.
func (s *Status) indexOf(id raft.ID) int {
	return slices.IndexFunc(s.Members, func(m MemberStatus) bool { return m.ID == id })
}
