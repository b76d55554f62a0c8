package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/apistatus"
	"github.com/driftless-raft/driftless/raft"
)

// statusTimeout limits a status request. A suspended server never answers.
const statusTimeout = 2 * time.Second

// A statusFunc is [Config.StatusAt].
type statusFunc = func(ctx context.Context, address string) (*api.StatusResponse, error)

// A clusterPoll holds what the members of a cluster have answered at about one time.
type clusterPoll struct {
	own     *api.StatusResponse
	newest  *api.StatusResponse // the answer whose members and leader count
	asked   bool                // false: only own is known
	replies map[string]reply    // of other servers, by client address
}

// A reply is a server's status, or the reason why there is none.
type reply struct {
	status  *api.StatusResponse
	problem string
}

// pollCluster asks the members that this server knows, and then those that only a newer answer lists.
func pollCluster(ctx context.Context, own *api.StatusResponse, statusAt statusFunc) *clusterPoll {
	s := &clusterPoll{own: own, newest: own, asked: statusAt != nil, replies: map[string]reply{}}
	if s.asked {
		s.askMembers(ctx, statusAt)
		s.askMembers(ctx, statusAt)
	}
	return s
}

// askMembers concurrently asks the members of the newest answer that were not asked yet.
func (s *clusterPoll) askMembers(ctx context.Context, statusAt statusFunc) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	members := s.newest.GetMembers()
	replies := make([]*reply, len(members))
	var tasks sync.WaitGroup
	for i, m := range members {
		address := s.addressOf(m)
		if _, asked := s.replies[address]; asked || address == "" || apistatus.IsFrom(s.own, m) {
			continue
		}
		tasks.Go(func() {
			switch answer, err := statusAt(ctx, address); {
			case err == nil:
				replies[i] = &reply{status: answer}
			case ctx.Err() != nil:
				replies[i] = &reply{problem: fmt.Sprintf("no answer within %v", statusTimeout)}
			default:
				replies[i] = &reply{problem: causeOf(err)}
			}
		})
	}
	tasks.Wait()
	for i, r := range replies {
		if r == nil {
			continue
		}
		s.replies[s.addressOf(members[i])] = *r
		if r.status.GetCluster() == s.own.GetCluster() && len(r.status.GetMembers()) <= raft.MaxMembers && compareAnswers(r.status, s.newest) > 0 {
			s.newest = r.status
		}
	}
}

// causeOf returns an error's message without gRPC's wrapping of connection errors.
func causeOf(err error) string {
	message := status.Convert(err).Message()
	if cause, wrapped := strings.CutPrefix(message, `connection error: desc = "`); wrapped {
		return strings.TrimPrefix(strings.TrimSuffix(cause, `"`), "transport: Error while dialing: ")
	}
	return message
}

// compareAnswers orders answers by how much they know about the cluster. The order is total, so that all servers
// choose the same one.
func compareAnswers(a, b *api.StatusResponse) int {
	return cmp.Or(
		cmp.Compare(oneIf(a.GetLeader() != 0), oneIf(b.GetLeader() != 0)),
		cmp.Compare(a.GetTerm(), b.GetTerm()),
		cmp.Compare(oneIf(leads(a)), oneIf(leads(b))),
		cmp.Compare(a.GetLast(), b.GetLast()),
		cmp.Compare(b.GetId(), a.GetId()),
	)
}

func leads(answer *api.StatusResponse) bool { return answer.GetRole() == raft.Leader.String() }

// addressOf returns a member's client address, which the newest answer may lack.
func (s *clusterPoll) addressOf(m *api.Member) string {
	own := s.own.GetMembers()
	if i := slices.IndexFunc(own, func(known *api.Member) bool { return known.GetId() == m.GetId() }); i >= 0 {
		return cmp.Or(m.GetClientAddress(), own[i].GetClientAddress())
	}
	return m.GetClientAddress()
}

// replyOf returns a member's reply. An answer of another server at its address does not count.
func (s *clusterPoll) replyOf(m *api.Member) reply {
	r, asked := s.replies[s.addressOf(m)]
	switch {
	case apistatus.IsFrom(s.own, m):
		return reply{status: s.own}
	case !s.asked:
		return reply{}
	case !asked:
		return reply{problem: "its address is not known yet"}
	case r.status == nil:
		return r
	case r.status.GetCluster() == 0:
		return reply{problem: "a server with an empty data directory answers at its address"}
	case r.status.GetCluster() != s.own.GetCluster() || !apistatus.IsFrom(r.status, m):
		return reply{problem: fmt.Sprintf("another server answers at its address: server %d of cluster %016x", r.status.GetId(), r.status.GetCluster())}
	}
	return r
}

// leader returns the ID of the leader, or 0. A follower may still name a server that says it no longer leads.
func (s *clusterPoll) leader() uint32 {
	for _, m := range s.newest.GetMembers() {
		if answer := s.replyOf(m).status; m.GetId() == s.newest.GetLeader() && answer != nil && !leads(answer) {
			return 0
		}
	}
	return s.newest.GetLeader()
}
