package operator

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

func TestAFrozenServerIsNotDescribedAsAFailedHandshake(t *testing.T) {
	slow.Test(t)
	for name, settings := range map[string]*tls.Config{"TLS": {MinVersion: tls.VersionTLS13}, "plaintext": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			frozen, err := net.Listen("tcp", "127.0.0.1:0") // Only the kernel accepts its connections.
			if err != nil {
				t.Fatal(err)
			}
			defer frozen.Close()
			address := frozen.Addr().String()
			c, err := client.New(&client.Config{Servers: []string{address}, TLS: settings})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_, statusErr := requestStatus(t.Context(), c.At, address) // It ends when the connection is given up.
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, _, getErr := c.Get(ctx, "key", client.Linearizable)
			replies := clusterview.Poll(t.Context(), clusterview.Query{Given: []string{address}, AskGiven: failingWith(statusErr)})
			const want = "the server has accepted the connection, and does not answer"
			for _, got := range []string{MessageOf(statusErr), replies[0].Problem} {
				if got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
			if got := getErr.Error(); strings.Contains(got, "handshake") || strings.Contains(got, "preface") {
				t.Errorf("a read: got %q, want no blame on a step of the connection", got)
			}
		})
	}
}

func failingWith(err error) clusterview.Asker {
	return func(context.Context, string) (*api.StatusResponse, error) { return nil, err }
}
