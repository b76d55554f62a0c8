package server

import (
	"time"

	"github.com/driftless-raft/driftless/server/internal/peers"
)

// restartMemory is for how long a restart counts.
const restartMemory = 10 * time.Minute

// restarts are the times at which a peer has come back from a restart, the oldest first. Its peers count them, because
// a server in a crash loop is mostly down, and can't be asked.
type restarts []time.Time

// after takes in a member's handshake. The previous one is nil if the member is new.
func (r restarts) after(previous, next *peers.Handshake, now time.Time) restarts {
	switch {
	case previous == nil:
		return nil
	case previous.Info.Generation.BootID == 0 || previous.Info.Generation.BootID == next.Info.Generation.BootID:
		return r
	}
	return append(r.recent(now), now)
}

func (r restarts) recent(now time.Time) restarts {
	for len(r) > 0 && now.Sub(r[0]) > restartMemory {
		r = r[1:]
	}
	return r
}
