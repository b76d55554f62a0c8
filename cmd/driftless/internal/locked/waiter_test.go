package locked

import (
	"context"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

type closesWith struct{ err error }

func (c closesWith) Close() error { return c.err }

func (closesWith) Get(context.Context, string, client.Freshness) (client.Item, bool, error) {
	return client.Item{}, false, &client.Error{Message: "no leader is known"}
}

func TestAWaiterWithoutAMajorityIsNotToldThatTheLockIsTaken(t *testing.T) {
	var printed strings.Builder
	(&Command{Name: "a"}).giveUp(cli.Streams{Err: &printed}, closesWith{}, 0, context.DeadlineExceeded)
	if got, want := printed.String(), "no majority of the servers answers (no leader is known)"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAWaiterExitsWithFiveOnlyIfClosingLeavesItsRequestUnsettled(t *testing.T) {
	unknown := &client.Error{Unknown: true, Err: context.DeadlineExceeded}
	for received, settled := range map[syscall.Signal]cli.ExitError{0: 4, syscall.SIGINT: 130, syscall.SIGTERM: 143} {
		for closed, want := range map[error]ending{
			nil: {settled, received}, io.ErrClosedPipe: {settled, received}, unknown: {err: cli.ExitError(5)},
		} {
			for _, l := range []*Command{{}, {NoWait: true}} {
				if got := l.giveUp(cli.Streams{Err: io.Discard}, closesWith{closed}, received, unknown); got != want {
					t.Errorf("%v, closed with %v, no wait %v: got %v, want %v", received, closed, l.NoWait, got, want)
				}
			}
		}
	}
}

// A keyWithTTL is a client that finds the key of a lock.
type keyWithTTL struct {
	io.Closer

	ttl time.Duration
}

func (k keyWithTTL) Get(context.Context, string, client.Freshness) (client.Item, bool, error) {
	return client.Item{TTL: k.ttl}, true, nil
}

func TestAWaiterIsAdvisedToDeleteOnlyAKeyThatNeverExpires(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for ttl, want := range map[time.Duration]bool{0: true, time.Minute: false} {
			var printed strings.Builder
			(&Command{Name: "a"}).printNotice(t.Context(), cli.Streams{Err: &printed}, keyWithTTL{ttl: ttl})
			if got := strings.Contains(printed.String(), "kv del"); got != want {
				t.Errorf("with a TTL of %v: got %q, want the advice: %t", ttl, &printed, want)
			}
		}
	})
}
