package client

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

const (
	// bootstrapTimeout is how long a request without a deadline waits for the servers to become a cluster.
	bootstrapTimeout = time.Minute
	// bootstrapPause is the pause after all servers have answered that they belong to no cluster.
	bootstrapPause = 100 * time.Millisecond
)

// A bootstrapWait lets a request wait while all servers are empty, because an application is often started together
// with its cluster. The zero value has not waited yet.
type bootstrapWait struct{ until time.Time }

// pause reports whether a request continues after a refusal that would otherwise end it, and if so pauses first. It
// gives up shortly before the deadline, so that the caller gets NO_CLUSTER and not the error of a cancelled attempt.
func (w *bootstrapWait) pause(ctx context.Context, refusal *Error) (continues bool) {
	if refusal.Reason != protocol.NoCluster {
		return false
	}
	if deadline, has := ctx.Deadline(); has {
		w.until = deadline
	} else if w.until.IsZero() {
		w.until = time.Now().Add(bootstrapTimeout)
	}
	if time.Until(w.until) < 2*bootstrapPause {
		return false
	}
	_ = pause(ctx, bootstrapPause) // The caller notices if the context has ended.
	return true
}
