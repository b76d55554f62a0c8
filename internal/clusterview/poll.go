// Package clusterview asks the servers of a cluster for their status, and puts their answers together.
package clusterview

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/apistatus"
)

// StatusTimeout is how long a silent server is waited for while others answer.
const StatusTimeout = 2 * time.Second

// A connector is [client.Client.At] or [client.Client.Member].
type connector func(address string) (grpc.ClientConnInterface, error)

// StatusAt asks one server, for at most StatusTimeout.
func StatusAt(ctx context.Context, connect connector, address string) (*api.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	return requestStatus(ctx, connect, address)
}

// AwaitStatus asks one server, and waits for it if it is just starting.
func AwaitStatus(ctx context.Context, c *client.Client, address string) (*api.StatusResponse, error) {
	return requestStatus(ctx, c.At, address, grpc.WaitForReady(true))
}

func requestStatus(ctx context.Context, connect connector, address string, options ...grpc.CallOption) (*api.StatusResponse, error) {
	connection, err := connect(address)
	if err != nil {
		return nil, err
	}
	return api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{}, options...)
}

// StatusOfEach requests the status of servers concurrently, and returns an answer or nil for each. It stops waiting
// once an answer suffices, if that function is given.
func StatusOfEach(ctx context.Context, c *client.Client, addresses []string, suffices func(*api.StatusResponse) bool) []*api.StatusResponse {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make([]*api.StatusResponse, len(addresses))
	var tasks sync.WaitGroup
	for i, address := range addresses {
		tasks.Go(func() {
			if answers[i], _ = StatusAt(ctx, c.At, address); suffices != nil && suffices(answers[i]) {
				cancel()
			}
		})
	}
	tasks.Wait()
	return answers
}

// A Reply is a server's answer, or the error.
type Reply struct {
	Address string
	Given   bool // the user has named the address; otherwise an answer lists it as a member's
	Answer  *api.StatusResponse
	err     error
}

// askUntilEnd asks a server until the context ends, unless the connection is refused outright.
func (r *Reply) askUntilEnd(ctx context.Context, connect connector) {
	begun := time.Now()
	r.Answer, r.err = requestStatus(ctx, connect, r.Address)
	if r.err != nil && ctx.Err() == nil && time.Since(begun) > StatusTimeout/2 { // an attempt to connect has timed out
		r.Answer, r.err = requestStatus(ctx, connect, r.Address, grpc.WaitForReady(true))
	}
	if r.err != nil && (ctx.Err() != nil || time.Since(begun) > StatusTimeout/2) {
		r.err = errors.New("timed out after " + time.Since(begun).Round(100*time.Millisecond).String())
	}
}

// A Replies holds the replies of a cluster's servers.
type Replies []Reply

// Poll asks the given servers, and the members that the most up-to-date answer lists, all concurrently. It waits
// for a first answer until the context's deadline, and for the others StatusTimeout or, if patient, as long.
func Poll(ctx context.Context, c *client.Client, servers []string, patient bool) (replies Replies) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	limit := time.AfterFunc(StatusTimeout, end)
	defer limit.Stop()
	if _, limited := ctx.Deadline(); limited || patient {
		limit.Stop()
	}
	arrived, open, asked := make(chan Reply), 0, map[string]bool{}
	ask := func(r Reply, connect connector) {
		open++
		go func() { r.askUntilEnd(ctx, connect); arrived <- r }()
	}
	for _, address := range servers {
		ask(Reply{Address: address, Given: true}, c.At)
	}
	for given := len(servers); open > 0; open-- {
		r := <-arrived
		if r.Answer != nil && replies.Best() == nil && !patient {
			limit.Reset(StatusTimeout)
		}
		if replies = append(replies, r); r.Given {
			given--
		}
		complete := given == 0
		for _, m := range replies.Best().GetMembers() {
			address := m.GetClientAddress()
			if replies.from(m) != nil || address == "" {
				continue
			}
			complete = complete && replies.ofMemberAt(address) != nil
			if !asked[address] {
				asked[address] = true
				ask(Reply{Address: address}, c.Member)
			}
		}
		if complete {
			end()
		}
	}
	return replies
}

// answers returns the answers of the given servers, and those of their cluster's other members.
func (s Replies) answers() (all []*api.StatusResponse) {
	for _, r := range s {
		if r.Given && r.Answer != nil {
			all = append(all, r.Answer)
		}
	}
	cluster := newestStatus(all).GetCluster()
	for _, r := range s {
		if !r.Given && r.Answer != nil && r.Answer.GetCluster() == cluster {
			all = append(all, r.Answer)
		}
	}
	return all
}

func (s Replies) Best() *api.StatusResponse { return newestStatus(s.answers()) }

// from returns the reply that a member has answered, or nil.
func (s Replies) from(m *api.Member) *Reply {
	return s.Find(func(r Reply) bool { return r.Answer != nil && apistatus.IsFrom(r.Answer, m) })
}

// ofMemberAt returns the reply from an address that an answer has listed, or nil.
func (s Replies) ofMemberAt(address string) *Reply {
	return s.Find(func(r Reply) bool { return !r.Given && r.Address == address })
}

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
		switch leads := answer.GetLeader() != 0; {
		case answer == nil:
		case best == nil:
			best = answer
		case answer.GetCluster() != best.GetCluster() && leads != (best.GetLeader() != 0):
			if leads {
				best = answer
			}
		case leads && counts[answer.GetCluster()] != counts[best.GetCluster()]:
			if counts[answer.GetCluster()] > counts[best.GetCluster()] {
				best = answer
			}
		case slices.Compare(rank(answer), rank(best)) > 0:
			best = answer
		}
	}
	return best
}

// rank orders answers: a member's is above a removed server's, and within a term the leader's is above the others.
// A member that has seen no election is above an empty server.
func rank(answer *api.StatusResponse) []uint64 {
	member, leads := uint64(1), uint64(0)
	if answer.GetRemoved() {
		member = 0
	}
	if answer.GetRole() == "leader" {
		leads = 1
	}
	return []uint64{member, answer.GetTerm(), leads, answer.GetApplied(), min(1, answer.GetCluster())}
}
