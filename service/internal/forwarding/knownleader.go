package forwarding

import (
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
)

// formerLeaderTimeout is how long a replaced leader may still answer a request that can't be repeated. One that has merely
// stepped down answers by then. One that is suspended, or has lost its power, keeps its connections and says nothing.
const formerLeaderTimeout = time.Second

// A LeaderSource is [hosting.Server.Leader].
type LeaderSource func() (hosting.Leader, <-chan struct{})

// whileLeading returns a context for a request to the leader at an address. It ends some time after another server has
// become the leader, with a cause that names both.
func whileLeading(ctx context.Context, known LeaderSource, address string, grace time.Duration) (context.Context, func()) {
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
