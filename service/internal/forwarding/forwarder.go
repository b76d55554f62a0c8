package forwarding

import (
	"time"

	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

// A Forwarder passes requests on to other members. Its fields are set before its first use, and never change.
type Forwarder struct {
	Server      *server.Server
	Requests    *requests.Handler
	Connections *Connections
	Leader      LeaderSource
	OwnAddress  string // this server's client address
	// Begun returns since when this server can have had a leader: its start, or its bootstrap if that came later.
	Begun func() time.Time
}
