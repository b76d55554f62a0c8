package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
)

// A memberState is what a poll says about one member.
type memberState string

const (
	leading     memberState = "leader"
	following   memberState = "follower"
	leaderless  memberState = "leaderless"  // it answers, and the cluster has no leader
	behind      memberState = "behind"      // it follows, and has not applied what was committed at the previous poll
	cutOff      memberState = "cut off"     // it answers, and has no contact with the leader
	unreachable memberState = "unreachable" // it does not answer this server, and takes part in the cluster
	silent      memberState = "silent"      // it does not answer, and is not known to take part
	notAsked    memberState = "unknown"
)

// countsForQuorum reports whether a voter in this state counts towards a majority.
func (s memberState) countsForQuorum() bool { return s != silent && s != cutOff && s != notAsked }

// A serverView is one member in the picture of the cluster.
type serverView struct {
	ID      uint32      `json:"id"`
	Address string      `json:"address"` // for clients, or for peers if there is none
	Voter   bool        `json:"voter"`
	State   memberState `json:"state"`
	// Since is when the state was first seen. If Earlier, that was this server's first look at the member.
	Since   time.Time `json:"since"`
	Earlier bool      `json:"earlier"`
	Lag     *uint64   `json:"lag"` // committed entries that it has not applied; nil: it has not answered
	Version string    `json:"version"`
	Problem string    `json:"problem"` // why it has not answered

	incarnation uint32
}

// servers returns the members by ID. The commit index is that of the previous poll.
func (s *clusterPoll) servers(committedBefore uint64) []serverView {
	views := []serverView{}
	for _, m := range s.newest.GetMembers() {
		r := s.replyOf(m)
		view := serverView{
			ID: m.GetId(), incarnation: m.GetIncarnation(), Address: cmp.Or(s.addressOf(m), m.GetAddress()), Voter: m.GetPart() == api.Member_VOTER,
			State: s.stateOf(m, r.status, committedBefore), Version: cmp.Or(r.status.GetVersion(), m.GetVersion()), Problem: r.problem,
		}
		if r.status != nil {
			view.Lag = new(s.newest.GetCommit() - min(s.newest.GetCommit(), r.status.GetApplied()))
		}
		views = append(views, view)
	}
	slices.SortFunc(views, func(a, b serverView) int { return cmp.Compare(a.ID, b.ID) })
	return views
}

func (s *clusterPoll) stateOf(m *api.Member, answer *api.StatusResponse, committedBefore uint64) memberState {
	leader := s.leader()
	// Only a leader sets Heard, and not one of 0.6.0. A new leader counts all members as heard until they time out,
	// but has no match index for those that are gone.
	heard, unheard := m.GetHeard() && m.GetMatch() > 0, m.Heard != nil && !m.GetHeard()
	switch {
	case answer == nil && s.asked && (heard || m.GetId() == leader):
		return unreachable
	case m.GetId() == leader:
		return leading
	case answer == nil && !s.asked && m.Heard == nil:
		return notAsked
	case answer == nil && !heard:
		return silent
	case answer == nil && m.GetMatch() < committedBefore: // without a service, the leader's knowledge has to do
		return behind
	case answer == nil:
		return following
	case leader == 0:
		return leaderless
	case answer.GetLeader() == 0 || unheard:
		return cutOff
	case answer.GetApplied() < committedBefore:
		return behind
	}
	return following
}

// setStateTimes sets since when each server is in its state, given the views of the previous poll.
func setStateTimes(views, previous []serverView, now time.Time) {
	absent := func(s memberState) bool { return s == silent || s == unreachable }
	for i := range views {
		v := &views[i]
		v.Since, v.Earlier = now, true
		for j := range previous {
			switch p := &previous[j]; {
			case p.ID != v.ID || p.incarnation != v.incarnation:
			case p.State == v.State || absent(p.State) && absent(v.State):
				v.Since, v.Earlier = p.Since, p.Earlier
			default:
				v.Earlier = false
			}
		}
	}
}
