package forwarding

import (
	"time"

	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

// A Forwarder passes requests on to other members. All of its fields must be set before its first use, and must not
// change afterwards. It is safe for concurrent use.
type Forwarder struct {
	Server      *server.Server
	Requests    *requests.Handler
	Connections *Connections
	Leader      LeaderSource
	// OwnAddress is this server's client address.
	OwnAddress string
	// Begun returns the earliest time at which this server can have had a leader: its start, or its bootstrap if that
	// came later.
	Begun func() time.Time
}
