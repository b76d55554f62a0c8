package clusterview

import (
	"cmp"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/raft"
)

// A Reply is a server's answer, or the reason why there is none.
type Reply struct {
	Address string // empty for [Query.Own]
	Given   bool   // the caller has named the server; otherwise an answer lists it as a member
	Answer  *api.StatusResponse
	Problem string
	// IsRefusal says that the problem is the server's own answer: it does not accept the caller's certificate.
	IsRefusal bool
}

// Replies are what the servers of a cluster have said at about one time.
type Replies []Reply

// answers returns the answers of the given servers, and those of their cluster's other members.
func (s Replies) answers() (all []*api.StatusResponse) {
	for _, r := range s {
		if r.Given && r.Answer != nil {
			all = append(all, r.Answer)
		}
	}
	cluster := newestStatus(all).GetCluster()
	for _, r := range s {
		if !r.Given && r.Answer != nil && r.Answer.GetCluster() == cluster && len(r.Answer.GetMembers()) <= raft.MaxMembers {
			all = append(all, r.Answer)
		}
	}
	return all
}

// Best returns the best informed answer, or nil.
func (s Replies) Best() *api.StatusResponse { return newestStatus(s.answers()) }

// from returns the reply that came from a member, or nil.
func (s Replies) from(m *api.Member) *Reply {
	cluster := s.Best().GetCluster()
	return s.Find(func(r Reply) bool { return r.Answer.GetCluster() == cluster && apistatus.IsFrom(r.Answer, m) })
}

// ofMemberAt returns the reply from an address that was polled because a response lists it as a member's address, or
// nil.
func (s Replies) ofMemberAt(address string) *Reply {
	return s.Find(func(r Reply) bool { return !r.Given && r.Address == address })
}

// Find returns the first reply that matches, or nil.
func (s Replies) Find(matches func(Reply) bool) *Reply {
	if at := slices.IndexFunc(s, matches); at >= 0 {
		return &s[at]
	}
	return nil
}

// newestStatus returns the most up-to-date answer, or nil if there is none. If servers belong to different clusters,
// such as a replaced one and its successor, it prefers a cluster with a leader, and then the one with more answers.
func newestStatus(answers []*api.StatusResponse) *api.StatusResponse {
	counts := map[uint64]int{}
	for _, answer := range answers {
		counts[answer.GetCluster()]++
	}
	var best *api.StatusResponse
	for _, answer := range answers {
		switch hasLeader := answer.GetLeader() != 0; {
		case answer == nil:
		case best == nil:
			best = answer
		case answer.GetCluster() != best.GetCluster() && hasLeader != (best.GetLeader() != 0):
			if hasLeader {
				best = answer
			}
		case hasLeader && counts[answer.GetCluster()] != counts[best.GetCluster()]:
			if counts[answer.GetCluster()] > counts[best.GetCluster()] {
				best = answer
			}
		case slices.Compare(rank(answer), rank(best)) > 0:
			best = answer
		}
	}
	return best
}

// rank orders answers by how much they know about their cluster. The order is total, so that all who get the same
// answers choose the same one.
func rank(answer *api.StatusResponse) []uint64 {
	oneIf := func(holds bool) uint64 {
		if holds {
			return 1
		}
		return 0
	}
	return []uint64{
		oneIf(!answer.GetRemoved()),
		oneIf(len(answer.GetMembers()) > 0), // A server that has only begun to join may know the latest term.
		answer.GetTerm(),
		oneIf(leads(answer)),
		oneIf(answer.GetLeader() != 0),
		answer.GetApplied(),
		answer.GetLast(),
		oneIf(answer.GetCluster() != 0),
		uint64(^answer.GetId()),
	}
}

func leads(answer *api.StatusResponse) bool { return answer.GetRole() == raft.Leader.String() }

// addressOf returns a member's client address. It also searches the other responses, because a leader that has just
// been elected may not know the address.
func (s Replies) addressOf(m *api.Member) string {
	address := m.GetClientAddress()
	for _, answer := range s.answers() {
		for _, known := range answer.GetMembers() {
			if known.GetId() == m.GetId() && known.GetIncarnation() == m.GetIncarnation() {
				address = cmp.Or(address, known.GetClientAddress())
			}
		}
	}
	return address
}
