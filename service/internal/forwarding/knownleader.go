package forwarding

import (
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
)

// formerLeaderTimeout is how long a replaced leader may still respond to a request that can't be repeated. A leader
// that has merely stepped down responds within that time. A leader that is suspended, or has lost power, leaves its
// connections open and never responds.
const formerLeaderTimeout = time.Second

// A LeaderSource returns the leader that this server knows, and a channel that is closed when the leader changes. In a
// service it is [hosting.Server.Leader].
type LeaderSource func() (hosting.Leader, <-chan struct{})

// whileLeading returns a context for a request to the leader at an address. Once another server has been the leader for
// the grace period, the context ends with a cause that names both servers. The caller must call the returned function.
func whileLeading(ctx context.Context, known LeaderSource, address string, grace time.Duration) (context.Context, func()) {
	ctx, end := context.WithCancelCause(ctx)
	// The goroutine ends with the context.
	go func() {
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
