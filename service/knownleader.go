package service

import (
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// formerLeaderTimeout is how long a replaced leader may still answer a request that can't be repeated. One that has merely
// stepped down answers by then. One that is suspended, or has lost its power, keeps its connections and says nothing.
const formerLeaderTimeout = time.Second

// leaderAddress returns the leader's client address, or nothing if it is unknown.
func leaderAddress(status *server.Status) string {
	for i := range status.Members {
		if status.Leader != (raft.Member{}) && status.Members[i].Member == status.Leader {
			return status.Members[i].ClientAddress
		}
	}
	return ""
}

// A leaderSource is [hosting.Server.Leader].
type leaderSource func() (hosting.Leader, <-chan struct{})

// whileLeading returns a context for a request to the leader at an address. It ends some time after another server has
// become the leader, with a cause that names both.
func whileLeading(ctx context.Context, known leaderSource, address string, grace time.Duration) (context.Context, func()) {
	ctx, end := context.WithCancelCause(ctx)
	go func() { // It ends with the context.
		for ctx.Err() == nil {
			var replaced <-chan time.Time
			leader, changed := known()
			if leader.Address != "" && leader.Address != address {
				replaced = time.After(grace)
			}
			select {
			case <-ctx.Done():
			case <-changed:
			case <-replaced:
				end(fmt.Errorf("%s does not answer, and the server at %s leads now", address, leader.Address))
			}
		}
	}()
	return ctx, func() { end(nil) }
}

// awaitChange pauses before another attempt, until the leader has changed or a time has passed. It returns false if the
// context ends first.
func awaitChange(ctx context.Context, changed <-chan struct{}, longest time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(longest):
	}
	return ctx.Err() == nil
}
