package server

import (
	"time"

	"github.com/driftless-raft/driftless/server/internal/peers"
)

// restartMemory is how long a peer's restart is remembered.
const restartMemory = 10 * time.Minute

// restarts holds the times at which a peer has come back from a restart, with the oldest first. A server's restarts are
// counted by its peers, because a server in a crash loop is mostly down and can't be asked.
type restarts []time.Time

// after returns the restarts once a member's next handshake has arrived. A new boot ID shows a restart. The previous
// handshake is nil if the member is new, and the count then starts again.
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
