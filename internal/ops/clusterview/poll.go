// Package clusterview is the one view of a cluster: who its members are, which of them count towards a majority, and what
// needs attention. `cluster status`, the console and the rollout on Kubernetes only present it.
//
//	status, err := clusterview.Poll(ctx, query).Status()
//
// Invariants:
//
//   - Only [Poll] does I/O. A [Status] follows from the replies alone, so all who get the same replies agree.
//   - An answer counts for a member only if it has that member's cluster, ID and incarnation. Its address proves nothing.
//   - Every warning is a [Finding]. A new one is a function in the list of findings.go, and appears everywhere.
//   - During an outage, the advice names each voter that is down. No advice forbids starting or repairing a server:
//     it only warns against stopping a healthy one.
//   - Advice names its steps in the order in which to try them. The operator of tools/stacksim has the same steps
//     for each kind of finding.
package clusterview

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
)

// StatusTimeout is how long a poll waits for a silent server while other servers respond. A suspended server never
// responds.
const StatusTimeout = 2 * time.Second

// An Asker requests the status at a client address. It returns when the context ends.
type Asker = func(ctx context.Context, address string) (*api.StatusResponse, error)

// A Query says where a poll begins: at the server that polls, or at some addresses.
type Query struct {
	Own   *api.StatusResponse
	Given []string

	AskGiven  Asker
	AskMember Asker // AskMember asks the members that responses list. If it is nil, they are not asked.
	Patient   bool  // Patient makes the poll wait for all servers until the context ends.
}

// Poll asks the given servers, and the members that the best informed answer lists, all concurrently. It waits for a
// first answer until the context's deadline, and then [StatusTimeout] for the others.
func Poll(ctx context.Context, q Query) (replies Replies) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	limit := time.AfterFunc(StatusTimeout, end)
	defer limit.Stop()
	if _, limited := ctx.Deadline(); limited || q.Patient {
		limit.Stop()
	}
	arrived, open, asked := make(chan Reply, 1), 0, map[string]bool{}
	start := func(r Reply, ask Asker) {
		open++
		go func() { arrived <- r.await(ctx, ask) }()
	}
	if q.Own != nil {
		open++
		arrived <- Reply{Given: true, Answer: q.Own}
	}
	for _, address := range q.Given {
		start(Reply{Address: address, Given: true}, q.AskGiven)
	}
	for given := open; open > 0; open-- {
		r := <-arrived
		if r.Answer != nil && replies.Best() == nil && !q.Patient {
			limit.Reset(StatusTimeout)
		}
		replies = append(replies, r)
		if r.Given {
			given--
		}
		missing := replies.missingAddresses()
		for _, address := range missing {
			if !asked[address] && q.AskMember != nil {
				asked[address] = true
				start(Reply{Address: address}, q.AskMember)
			}
		}
		if given == 0 && len(missing) == 0 {
			end()
		}
	}
	return replies
}

// missingAddresses returns the client addresses of the members for which there is no reply yet.
func (s Replies) missingAddresses() (missing []string) {
	for _, m := range s.Best().GetMembers() {
		if address := s.addressOf(m); address != "" && s.from(m) == nil && s.ofMemberAt(address) == nil {
			missing = append(missing, address)
		}
	}
	return missing
}

// await asks the server at r.Address, and returns r with either Answer or Problem set.
func (r Reply) await(ctx context.Context, ask Asker) Reply {
	begun := time.Now()
	switch answer, err := ask(ctx, r.Address); {
	case err == nil:
		r.Answer = answer
	case isRefusal(err):
		r.Problem, r.IsRefusal = causeOf(err), true
	case ctx.Err() != nil || time.Since(begun) > StatusTimeout/2:
		r.Problem = "timed out after " + time.Since(begun).Round(100*time.Millisecond).String()
	default:
		r.Problem = causeOf(err)
	}
	return r
}

func isRefusal(err error) bool {
	reason, _ := errorinfo.Reason(err)
	// Package tls has no exported type for a server's alert.
	isAlert := strings.Contains(err.Error(), "remote error: tls:")
	return reason == protocol.NotAllowed || reason == protocol.NotOperator || isAlert
}

// causeOf returns an error's message without gRPC's wrapping of connection errors.
func causeOf(err error) string {
	message := clientconn.Reword(status.Convert(err).Message())
	if cause, wrapped := strings.CutPrefix(message, `connection error: desc = "`); wrapped {
		return strings.TrimPrefix(strings.TrimSuffix(cause, `"`), "transport: Error while dialing: ")
	}
	return message
}
