package client

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

const (
	// searchPatience is how long a search waits for a server that runs, but can't tell yet: it catches up, or is frozen.
	searchPatience = 13 * time.Second
	// forwardedWatchTimeout ends a watch through another member. Nothing would show that its server has fallen silent.
	forwardedWatchTimeout = uselessLooks * lookInterval
	// servedTime ends a search without a later change. A server that lacks a leader is left sooner.
	servedTime = 2 * uselessLooks * lookInterval
)

// A changeSearch asks each server for the next change of a watch, after one has forgotten it. A server that has
// restarted remembers less than the others, and one that lags remembers older changes.
type changeSearch struct {
	begun     time.Time
	refusal   *Error // the last FORGOTTEN
	forgotten []*server
	asked     []*server // in this round, without such an answer
	hasDoubt  bool      // One of those may still have it.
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

// next returns whom to ask next, or nil if the change is forgotten.
func (c *changeSearch) next(candidates []*server, mayWait bool) *server {
	isOpen := func(s *server) bool { return !slices.Contains(c.forgotten, s) && !slices.Contains(c.asked, s) }
	at := slices.IndexFunc(candidates, isOpen)
	if at < 0 && c.hasDoubt && mayWait && time.Since(c.begun) < searchPatience {
		c.asked, c.hasDoubt = nil, false
		at = slices.IndexFunc(candidates, isOpen)
	}
	if at < 0 {
		return nil
	}
	return candidates[at]
}

// isRecentlySilent reports whether the server may be frozen for a moment. One that refuses connections is down.
func (s *server) isRecentlySilent() bool {
	from := s.watch.silentFrom.Load()
	return from != nil && time.Since(*from) < searchPatience
}
