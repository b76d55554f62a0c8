package client

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// searchPatience is how long a search waits for a server that runs, but can't tell yet: it catches up, or is frozen.
const searchPatience = 13 * time.Second

// A changeSearch asks each server for the next change of a watch, after one has forgotten it. A server that has
// restarted remembers less than the others, and one that lags remembers older changes.
type changeSearch struct {
	begun     time.Time
	refusal   *Error // the last FORGOTTEN
	forgotten []*server
	asked     []*server // in this round, without such an answer
	hasDoubt  bool      // One of those may still have it.
}

// awaitMembers asks the route's server for the present members, so that a search knows whom to ask. A client without a
// cluster chooses one as it would after a response, since it uses only its own cluster's list.
func (r route) awaitMembers(ctx context.Context, watched uint64) {
	status, _ := r.probe(ctx) // Without a status, the search has only the addresses that the client knows.
	if watched == 0 {
		_ = r.to.acceptCluster(ctx, status.GetCluster()) // The search asks the other servers in any case.
	} else if watched == status.GetCluster() {
		r.to.servers.confirmCluster(watched)
	}
}

// note takes in how an attempt has ended. isRunning says that its server may give a better answer soon.
func (c *changeSearch) note(asked *server, failure *Error, isRunning bool) {
	if failure.Reason == protocol.Forgotten {
		c.refusal, c.forgotten = failure, append(c.forgotten, asked)
		return
	}
	c.asked = append(c.asked, asked)
	c.hasDoubt = c.hasDoubt || isRunning && failure.Reason != protocol.NoCluster
}

// next returns whom to ask next, or nil. Some servers may have been asked, and have not answered yet. If the caller can
// read again, it does not wait for those, nor for a server that is not connected.
func (c *changeSearch) next(candidates, pending []*server, mayReadAgain bool) (_ *server, isForgotten bool) {
	isOpen := func(s *server) bool {
		isAsked := slices.Contains(c.forgotten, s) || slices.Contains(c.asked, s) || slices.Contains(pending, s)
		return !isAsked && (!mayReadAgain || s.isUsable() && !s.link().isSilent())
	}
	at, mayWait := slices.IndexFunc(candidates, isOpen), !mayReadAgain && time.Since(c.begun) < searchPatience
	if at < 0 && c.hasDoubt && mayWait {
		c.asked, c.hasDoubt = nil, false
		at = slices.IndexFunc(candidates, isOpen)
	}
	if at >= 0 {
		return candidates[at], false
	}
	return nil, !mayWait || len(pending) == 0
}
