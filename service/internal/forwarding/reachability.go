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

// ReportUnreachableLeader lists a problem while the leader can't be reached at its client address, until the context ends.
//
// Requests alone are a poor witness: they may be rare, and may give up before a dial fails. So a request that has not
// reached the leader only raises a doubt. This server then keeps asking the leader's address, until the leader answers
// there or another server leads.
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

// isUnreachableLeader probes an address if it is the leader's, and lists the problem if the leader does not answer there.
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
