package clientconn

import (
	"context"
	"fmt"
	"net"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"

	"github.com/driftless-raft/driftless/internal/environment"
)

// stepTimeout is how long a dial may take, and then the server's first byte. A process that is frozen accepts
// connections, and never answers.
const stepTimeout = 2 * time.Second

// Options are those of every connection to a server's client address. The dialer should use an [environment.Redialer].
func Options(dial environment.Dialer) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, stepTimeout)
			defer cancel()
			connection, err := dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return &newConnection{connection, time.AfterFunc(stepTimeout, func() { _ = connection.Close() })}, nil
		}),
		grpc.WithConnectParams(grpc.ConnectParams{ // By default gRPC pauses for up to two minutes between attempts.
			Backoff:           backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.5, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 3 * stepTimeout,
		}),
		// A machine without power does not close its connections.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithDisableServiceConfig(),
	}
}

// A newConnection is closed unless its server says something in time.
type newConnection struct {
	net.Conn
	closer *time.Timer // nil after the first read
}

// Read implements [net.Conn].
func (c *newConnection) Read(into []byte) (int, error) {
	count, err := c.Conn.Read(into)
	if c.closer != nil {
		if !c.closer.Stop() {
			return 0, errNoAnswer
		}
		c.closer = nil
	}
	return count, err
}

var errNoAnswer = fmt.Errorf("the server has accepted the connection, and does not answer: %w", os.ErrDeadlineExceeded)

// SendingTime returns how long some bytes may take on a narrow link. No answer is overdue before that.
func SendingTime(bytes int64) time.Duration {
	const bytesPerSecond = 64 << 10
	return time.Duration(bytes) * (time.Second / bytesPerSecond)
}
