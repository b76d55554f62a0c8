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

// A Config is what the links and the acceptor of a server share.
type Config struct {
	ElectionTimeout, Heartbeat time.Duration
	SnapshotRate               int // in bytes a second
	MaxFrameBytes              uint32
	MaxQueuedBytes             int         // of each link
	TLS                        *tls.Config // or nil
	Dial                       func(ctx context.Context, address string) (net.Conn, error)
	Logger                     *slog.Logger
	Problems                   *problems.List
}

// ioTimeout is how long a peer may take to answer, or to accept data, before the connection is given up.
func (c *Config) ioTimeout() time.Duration { return max(4*c.ElectionTimeout, time.Second) }

// maxSilence is how long a receipt may take. A peer waits for its disk before it reads from a new connection.
func (c *Config) maxSilence() time.Duration { return max(10*c.ElectionTimeout, 5*time.Second) }

// maxDialPause keeps a peer listed for [protocol.DialledByWindow] from one dial to the next, whatever the election
// timeout.
const maxDialPause = protocol.DialledByWindow / 4

// LongestDialGap is how long a member that has just come back may wait for the leader's dial: one to a host that was
// gone must time out first, and a pause follows. During longer dials, TCP tries again.
func (c *Config) LongestDialGap() time.Duration {
	return min(c.ioTimeout(), protocol.DialledByWindow/2) + 2*c.ElectionTimeout
}

// Timeouts returns those that this server tells its peers.
func (c *Config) Timeouts() LeaseTimeouts { return LeaseTimeouts{c.ElectionTimeout, c.Heartbeat} }
