package forwarding

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

const (
	// leaderProbeTimeout outlasts the dial of an address that drops packets, so that the probe learns the dial's error.
	leaderProbeTimeout = 5 * time.Second
	leaderProbePause   = time.Second
)

var errOtherServer = errors.New("another server answers there")

// ReportUnreachableLeader reports the problem [problems.FailingForwarding] while the leader can't be reached at its
// client address. It blocks until the context ends.
//
// Failed requests alone are poor evidence, because requests may be rare, and may give up before a dial fails. So a
// request that has not reached the leader only raises a doubt. This server then keeps probing the leader's address,
// until the leader responds there or another server leads.
func (f *Forwarder) ReportUnreachableLeader(ctx context.Context, list *problems.List) {
	for {
		select {
		case <-ctx.Done():
			return
		case address := <-f.Connections.doubted:
			for f.isUnreachableLeader(ctx, address, list) {
				_, changed := f.Leader()
				poll.AwaitChange(ctx, changed, leaderProbePause)
			}
			list.Clear(problems.FailingForwarding, "")
		}
	}
}

// isUnreachableLeader reports whether an address is the leader's, and the leader does not respond there to a probe. In
// that case it also sets the problem.
func (f *Forwarder) isUnreachableLeader(ctx context.Context, address string, list *problems.List) bool {
	isLeaders := func() bool {
		leader, _ := f.Leader()
		return leader.Address == address && ctx.Err() == nil
	}
	if !isLeaders() {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, leaderProbeTimeout)
	defer cancel()
	answer, err := f.Connections.StatusAt(limited, address)
	switch {
	case err != nil:
		err = errors.New(status.Convert(err).Message())
	case answer.GetLeader() != answer.GetId():
		err = errOtherServer
	}
	if err == nil || !isLeaders() {
		return false
	}
	list.Set(problems.FailingForwarding, "", address, err)
	return true
}
