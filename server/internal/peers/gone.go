package peers

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// goneAttempts is how many connections must be closed or reset before a peer counts as gone. One is not enough, because
// a process that is being killed may still get a connection. Waiting for a refusal is not enough either, because a
// proxy accepts every connection and then closes it.
const goneAttempts = 4

// IsGone probes a peer's address, and reports whether no process seems to listen there any more: either a connection is
// refused, or the other end closes several connections in a row. Silence proves nothing, and neither does the end of a
// single connection. IsGone blocks for up to an election timeout.
func (c *Config) IsGone(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, c.ElectionTimeout)
	defer cancel()
	for attempt := range goneAttempts {
		if !environment.Sleep(ctx, time.Duration(attempt)*c.Heartbeat/50) {
			return false
		}
		connection, err := c.Dial(ctx, address)
		if err != nil && !isReset(err) { // Only a refusal counts: other errors may be caused by this host.
			return isRefused(err)
		}
		if err == nil {
			stop := context.AfterFunc(ctx, func() { _ = connection.Close() })
			_, _ = connection.Read(make([]byte, 1)) // A running peer waits for a handshake, so this read blocks.
			stop()
			_ = connection.Close()
		}
	}
	return ctx.Err() == nil
}

// On Windows, socket errors have numbers of their own, which package syscall does not translate.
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
