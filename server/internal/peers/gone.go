package peers

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// goneAttempts is how many connections must end before a peer counts as gone, unless one is refused. A process that is
// being killed may still get one, and a proxy accepts all and then closes them.
const goneAttempts = 4

// IsGone reports whether no process seems to listen at an address any more. Silence proves nothing, and neither does
// the end of one connection.
func (c *Config) IsGone(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, c.ElectionTimeout)
	defer cancel()
	for attempt := range goneAttempts {
		if !environment.Sleep(ctx, time.Duration(attempt)*c.Heartbeat/50) {
			return false
		}
		connection, err := c.Dial(ctx, address)
		if err != nil && !isReset(err) { // Other errors may be this host's own.
			return isRefused(err)
		}
		if err == nil {
			stop := context.AfterFunc(ctx, func() { _ = connection.Close() })
			_, _ = connection.Read(make([]byte, 1)) // A peer that lives waits for a handshake.
			stop()
			_ = connection.Close()
		}
	}
	return ctx.Err() == nil
}

// On Windows, sockets have numbers of their own, which package syscall does not translate.
const (
	errWindowsReset   syscall.Errno = 10054
	errWindowsRefused syscall.Errno = 10061
)

func isReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, errWindowsReset)
}

func isRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, errWindowsRefused)
}
