package peers

import (
	"context"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func TestAPeerIsGoneOnlyIfItsPortRefusesOrEndsEveryConnection(t *testing.T) {
	type dial = func() (net.Conn, error)
	failing := func(err error) dial { return func() (net.Conn, error) { return nil, err } }
	reset := failing(syscall.ECONNRESET)
	silent := func() (net.Conn, error) {
		near, _ := net.Pipe()
		return near, nil
	}
	closing := func() (net.Conn, error) {
		near, far := net.Pipe()
		return near, far.Close()
	}
	for _, c := range []struct {
		name  string
		dials [goneAttempts]dial
		want  bool
	}{
		{"refused", [...]dial{failing(syscall.ECONNREFUSED), silent, silent, silent}, true},
		{"all end", [...]dial{reset, closing, reset, closing}, true},
		{"the last stays open", [...]dial{reset, closing, reset, silent}, false},
		{"this host's own error", [...]dial{failing(syscall.EMFILE), reset, reset, reset}, false},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			config, count := Config{ElectionTimeout: time.Second, Heartbeat: 100 * time.Millisecond}, 0
			config.Dial = func(context.Context, string) (net.Conn, error) {
				count++
				return c.dials[count-1]()
			}
			if got := config.IsGone(t.Context(), "peer"); got != c.want {
				t.Errorf("%s: got %t, want %t", c.name, got, c.want)
			}
		})
	}
}
