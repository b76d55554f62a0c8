package locked

import (
	"context"
	"io"
	"syscall"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

type closesWith struct{ err error }

func (c closesWith) Close() error { return c.err }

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
