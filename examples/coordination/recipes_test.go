package coordination

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// withClient runs a test with a client of a new three-server cluster.
func withClient(t *testing.T, test func(t *testing.T, c *client.Client)) {
	t.Parallel()
	_, c := servicetest.New(t, nil)
	test(t, c)
}

func TestPrimariesFollowEachOtherWithRisingTokens(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		tokens := make(chan uint64, 2)
		var candidates sync.WaitGroup
		for _, address := range []string{"one", "two"} {
			candidates.Go(func() {
				err := ServeAsPrimary(t.Context(), c, address, func(ctx context.Context, token uint64) {
					time.Sleep(100 * time.Millisecond)
					if got, _, err := c.Get(ctx, "primary", client.Linearizable); string(got.Value) != address {
						t.Errorf("got the primary %q and %v, want %q", got.Value, err, address)
					}
					tokens <- token
				})
				if err != nil {
					t.Error(err)
					tokens <- 0
				}
			})
		}
		got := []uint64{<-tokens, <-tokens}
		candidates.Wait()
		if !slices.Equal(got, []uint64{1, 3}) {
			t.Errorf("got the tokens %v, want 1 and 3", got)
		}
	})
}

func TestAnInstanceIsListedWhileItRenewsItsKeyAndThenExpires(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		const keyTTL = 2 * time.Second
		const lifetime = 3 * time.Second
		start := time.Now()
		alive, stop := context.WithTimeout(t.Context(), lifetime)
		defer stop()
		go Register(alive, c, "one", keyTTL)

		watching, cancel := context.WithTimeout(t.Context(), servicetest.Timeout)
		defer cancel()
		for services, err := range c.Mirror(watching, "services/") {
			if err != nil {
				t.Fatal(err)
			}
			if services.Revision > 0 && len(services.Items) == 0 {
				break
			}
		}
		if got := time.Since(start); got < lifetime || watching.Err() != nil {
			t.Errorf("the instance was listed for %v, want a little more than %v", got, lifetime)
		}
	})
}

func TestOfTwoMovesFromOneRevisionOnlyTheFirstIsMade(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		MoveDatabase(t.Context(), c, 0, "a", "1")
		moved, err := MoveDatabase(t.Context(), c, 0, "b", "2")
		if port, _, _ := c.Get(t.Context(), "db/port", client.Linearizable); moved || err != nil || string(port.Value) != "1" {
			t.Errorf("got %v, %v and the port %q, want false and 1", moved, err, port.Value)
		}
	})
}
