package peers

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A Config holds the settings that the links and the acceptor of a server share. It has no defaults, and must not
// change once it is in use.
type Config struct {
	// ElectionTimeout and Heartbeat are the server's election timeout and heartbeat interval. The timeouts of
	// connections are derived from them.
	ElectionTimeout, Heartbeat time.Duration
	// SnapshotRate limits how fast each link sends a snapshot, in bytes per second. It must be positive.
	SnapshotRate int
	// MaxFrameBytes is the length of the longest frame that the acceptor takes. A longer frame ends its connection.
	MaxFrameBytes uint32
	// MaxQueuedBytes limits the queue of each link. Messages that do not fit are dropped.
	MaxQueuedBytes int
	// TLS secures the connections in both directions. If it is nil, they are not encrypted.
	TLS *tls.Config
	// Dial opens a plain connection to a peer's address.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Logger receives the log events about connections.
	Logger *slog.Logger
	// Problems is the server's list of problems, in which the links and the acceptor report their failures.
	Problems *problems.List
}

// ioTimeout is how long a peer may take to respond, or to accept data, before the connection is given up.
func (c *Config) ioTimeout() time.Duration { return max(4*c.ElectionTimeout, time.Second) }

// maxSilence is how long a link waits for a receipt before it ends the connection. The wait is long because a peer may
// wait for its disk before it reads from a new connection.
func (c *Config) maxSilence() time.Duration { return max(10*c.ElectionTimeout, 5*time.Second) }

// maxDialPause limits the pause after a failed connection, whatever the election timeout. A server without a cluster
// lists a peer for [protocol.DialledByWindow] after each dial, and the peer must stay listed until its next dial.
const maxDialPause = protocol.DialledByWindow / 4

// LongestDialGap returns how long a member that has just come back may have to wait until the leader dials it. A dial
// that began while the member's host was down must time out first, and a pause follows. The dial's share is capped,
// because TCP itself tries again during a longer dial.
func (c *Config) LongestDialGap() time.Duration {
	return min(c.ioTimeout(), protocol.DialledByWindow/2) + 2*c.ElectionTimeout
}

// Timeouts returns the timeouts that this server reports to its peers in its handshake replies.
func (c *Config) Timeouts() LeaseTimeouts { return LeaseTimeouts{c.ElectionTimeout, c.Heartbeat} }
