package clientconn

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"

	"github.com/driftless-raft/driftless/internal/environment"
)

const (
	// stepTimeout limits a dial, and is also the initial limit on the wait for the server's first byte. That wait needs
	// a limit because a frozen process accepts connections, but never responds.
	stepTimeout = 2 * time.Second
	// firstByteMax caps the wait for the first byte. It allows for a tunnel that takes as long as the slowest name
	// lookup.
	firstByteMax = 16 * time.Second
)

// Patience remembers how long the first byte from each address may take. A busy server or a slow tunnel looks like a
// frozen server at first, so each connection that is closed for its silence doubles the time of the next one. The zero
// value is ready.
type Patience struct {
	mutex     sync.Mutex
	byAddress map[string]time.Duration // byAddress holds only the limits that exceed stepTimeout.
}

func (p *Patience) limit(address string) time.Duration {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return max(p.byAddress[address], stepTimeout)
}

// note sets the next limit for an address from how long a connection has waited for its first byte, whether or not the
// byte arrived.
func (p *Patience) note(address string, waited time.Duration) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if 2*waited <= stepTimeout {
		delete(p.byAddress, address)
		return
	}
	if p.byAddress == nil {
		p.byAddress = map[string]time.Duration{}
	}
	// The jitter keeps clients that have lost their connections together from returning together.
	p.byAddress[address] = min(2*waited, firstByteMax) + rand.N(stepTimeout/4)
}

// Options returns the gRPC options for every connection to a server's client address. The dialer should use an
// [environment.Redialer].
func Options(dial environment.Dialer) []grpc.DialOption { return new(Patience).Options(dial) }

// Options is [Options] for connections that share what they learn about their addresses.
func (p *Patience) Options(dial environment.Dialer) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, stepTimeout)
			defer cancel()
			connection, err := dial(ctx, address)
			if err != nil {
				return nil, err
			}
			begun, limit := time.Now(), p.limit(address)
			closer := time.AfterFunc(limit, func() {
				p.note(address, limit)
				_ = connection.Close()
			})
			return &newConnection{connection, closer, func() { p.note(address, time.Since(begun)) }}, nil
		}),
		grpc.WithConnectParams(grpc.ConnectParams{ // By default gRPC pauses for up to two minutes between attempts.
			Backoff:           backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.5, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: firstByteMax + 2*stepTimeout,
		}),
		// A machine without power does not close its connections.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithDisableServiceConfig(),
	}
}

// A newConnection is a connection that is closed unless the server's first byte arrives in time.
type newConnection struct {
	net.Conn
	closer   *time.Timer // nil after the first read
	answered func()
}

// Read implements [net.Conn].
func (c *newConnection) Read(into []byte) (int, error) {
	count, err := c.Conn.Read(into)
	if c.closer != nil {
		if !c.closer.Stop() {
			return 0, errNoAnswer
		}
		c.closer = nil
		if count > 0 {
			c.answered()
		}
	}
	return count, err
}

const noAnswer = "the server has accepted the connection, and does not answer"

var (
	errNoAnswer     = fmt.Errorf("%s: %w", noAnswer, os.ErrDeadlineExceeded)
	wrappedNoAnswer = regexp.MustCompile(`connection error: desc = "[^"]*` + errNoAnswer.Error() + `"`)
)

// Reword corrects the message of a gRPC error if a server has not sent its first byte. gRPC blames the step that it was
// in, such as the "authentication handshake", which would send the operator of a frozen server to its certificates.
func Reword(message string) string { return wrappedNoAnswer.ReplaceAllString(message, noAnswer) }

// SendingTime returns how long it may take to send so many bytes over a slow link. A response is not overdue before
// that time has passed.
func SendingTime(bytes int64) time.Duration {
	const bytesPerSecond = 64 << 10
	return time.Duration(bytes) * (time.Second / bytesPerSecond)
}
