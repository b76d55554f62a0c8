package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// disturb restarts or replaces the leader a number of times. In between it waits for progress, so that the load meets
// each state of the cluster.
func (c *cluster) disturb(times int, progress func() int) {
	c.Helper()
	for i := range times {
		for before, end := progress(), time.Now().Add(servicetest.Timeout); progress() < before+50; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				c.Fatalf("no progress after disturbance %d", i)
			}
		}
		leader := c.Leader()
		if i%3 == 2 {
			if err := c.Client.Cluster(c.Context(), func(s api.ClusterClient) error {
				_, err := s.Transfer(c.Context(), &api.TransferRequest{})
				return err
			}); err != nil {
				c.Errorf("transfer: %v", err)
			}
			continue
		}
		c.Restart(leader)
	}
}

// A counter may be used by any goroutine.
type counter struct {
	mutex sync.Mutex
	value int
}

func (c *counter) add() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.value++
}

func (c *counter) get() int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.value
}

func TestEachChangeIsAppliedOnceWhileLeadersFail(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var puts counter
		var tasks sync.WaitGroup
		for caller := range 16 {
			tasks.Go(func() {
				for last := uint64(0); ctx.Err() == nil; {
					revision, err := c.Put(t.Context(), fmt.Sprint(caller), nil)
					if err != nil || revision <= last {
						t.Errorf("caller %d: revision %d after %d, %v", caller, revision, last, err)
						return
					}
					last = revision
					puts.add()
				}
			})
		}
		c.disturb(4, puts.get)
		stop()
		tasks.Wait()
		page, err := c.Range(t.Context(), client.Range{})
		if err != nil || page.Revision != uint64(puts.get()) {
			t.Errorf("%d puts have made %d changes, %v", puts.get(), page.Revision, err)
		}
	})
}

// A history is the operations of all clients on one key.
type history struct {
	mutex      sync.Mutex
	operations []linearizability.KeyOperation
}

func (h *history) length() int {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return len(h.operations)
}

// operate carries out a random operation on a key.
func operate(ctx context.Context, c *client.Client, key string, random *rand.Rand) (linearizability.KeyInput, linearizability.KeyOutput, error) {
	in := linearizability.KeyInput{Value: fmt.Sprint(random.Uint64())}
	var out linearizability.KeyOutput
	var err error
	switch random.IntN(6) {
	case 0:
		in.Kind = linearizability.Put
		out.Revision, err = c.Put(ctx, key, []byte(in.Value))
	case 1:
		var found bool
		in = linearizability.KeyInput{Kind: linearizability.Delete}
		found, out.Revision, err = c.Delete(ctx, key)
		out.Failed = !found
	case 2:
		in.Kind = linearizability.Swap
		if item, _, err := c.Get(ctx, key, client.Stale(0)); err == nil {
			in.Expected = item.Revision
		}
		var swapped bool
		swapped, out.Revision, err = c.CompareAndSwap(ctx, key, in.Expected, []byte(in.Value))
		out.Failed = !swapped
	default:
		in = linearizability.KeyInput{Kind: linearizability.Get}
		freshness := []client.Freshness{client.Linearizable, client.Lease}[random.IntN(2)]
		item, found, failure := c.Get(ctx, key, freshness)
		out, err = linearizability.KeyOutput{Failed: !found, Value: string(item.Value), Revision: item.Revision}, failure
	}
	return in, out, err
}

func TestWhatClientsSeeIsLinearizableWhileLeadersChange(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		began := time.Now()
		var seen history
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var tasks sync.WaitGroup
		for caller := range 4 {
			own := c.newClient()
			tasks.Go(func() {
				random := rand.New(rand.NewPCG(1, uint64(caller)))
				for ctx.Err() == nil {
					limited, cancel := context.WithTimeout(t.Context(), time.Duration(1+random.IntN(3000))*time.Millisecond)
					invoked := time.Since(began)
					in, out, err := operate(limited, own, "key", random)
					cancel()
					o := linearizability.KeyOperation{Client: caller, Invoked: int64(invoked), Returned: int64(time.Since(began)), Input: in, Output: out}
					if failure, failed := errors.AsType[*client.Error](err); failed {
						if !failure.Unknown {
							continue // it has no effect, now or later
						}
						o.Unknown, o.Returned = true, linearizability.Open
					}
					seen.mutex.Lock()
					seen.operations = append(seen.operations, o)
					seen.mutex.Unlock()
				}
			})
		}
		c.disturb(4, seen.length)
		stop()
		tasks.Wait()
		report := linearizability.Check(&linearizability.Key, seen.operations)
		if report.Verdict != linearizability.Linearizable {
			t.Errorf("%d operations: %+v", len(seen.operations), report)
		}
	})
}

func TestAWatchMissesNothingWhileLeadersFail(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var events counter
		var tasks sync.WaitGroup
		tasks.Go(func() {
			next := uint64(1)
			for event, err := range c.Watch(t.Context(), "watched/", 0) {
				if err != nil || event.Revision != next {
					t.Errorf("revision %d after %d, %v", event.Revision, next-1, err)
					return
				}
				next++
				events.add()
				if string(event.Value) == "last" {
					return
				}
			}
		})
		tasks.Go(func() {
			for value := "more"; value != "last"; {
				if ctx.Err() != nil {
					value = "last"
				}
				if _, err := c.Put(t.Context(), "watched/key", []byte(value)); err != nil {
					t.Error(err)
					return
				}
			}
		})
		c.disturb(4, events.get)
		stop()
		tasks.Wait()
	})
}

func TestAClientKeepsDeadlinesAndLeavesNoGoroutines(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0") // a server that never answers
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	before := runtime.NumGoroutine()
	c, err := client.New(&client.Config{Servers: []string{listener.Addr().String(), "127.0.0.1:1"}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	var tasks sync.WaitGroup
	for range 20 {
		tasks.Go(func() {
			_, err := c.Put(ctx, "key", nil)
			var failure *client.Error
			if !errors.As(err, &failure) || failure.Unknown || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a put that was never sent: %v", err)
			}
		})
	}
	tasks.Wait()
	tasks.Go(func() {
		if _, _, err := c.Get(t.Context(), "key", client.Linearizable); !errors.Is(err, client.ErrClosed) {
			t.Errorf("a get of a closed client: %v", err)
		}
	})
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	tasks.Wait()
	for end := time.Now().Add(servicetest.Timeout); runtime.NumGoroutine() > before; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			stacks := make([]byte, 1<<16)
			t.Fatalf("%d goroutines, %d before:\n%s", runtime.NumGoroutine(), before, stacks[:runtime.Stack(stacks, true)])
		}
	}
}

func TestAMembershipChangeThatIsCancelledHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		ctx, cutOff := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			ended <- c.Client.Cluster(ctx, func(leader api.ClusterClient) error { // it waits for the new member, which does not exist
				_, err := leader.Add(ctx, &api.AddRequest{Id: 4, Incarnation: 1, Address: memhosts.PeerAddress(4), Voter: true})
				return err
			})
		}()
		c.Until("the leader has begun", func() bool {
			now, err := c.Services[c.Leader()].Server().Status(t.Context())
			return err == nil && len(now.Members) == 4
		})
		cutOff()
		if failure, is := errors.AsType[*client.Error](<-ended); !is || !failure.Unknown {
			t.Errorf("it ended with %v", failure)
		}
	})
}

func TestAnInvalidRequestDoesNotAffectOtherCallers(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		var tasks sync.WaitGroup
		for _, bad := range []struct {
			key    string
			value  []byte
			reason string
		}{
			{"", nil, "BAD_KEY"},
			{"\xff", nil, "BAD_KEY"},
			{strings.Repeat("k", 1025), nil, "BAD_KEY"},
			{"key", make([]byte, 1<<20+1), "VALUE_TOO_LONG"},
		} {
			tasks.Go(func() {
				var failure *client.Error
				if _, err := c.Put(t.Context(), bad.key, bad.value); !errors.As(err, &failure) || failure.Reason != bad.reason || failure.Unknown {
					t.Errorf("a key of %d and a value of %d bytes: %v, want %s", len(bad.key), len(bad.value), err, bad.reason)
				}
			})
		}
		for i := range 8 {
			tasks.Go(func() {
				if _, err := c.Put(t.Context(), strings.Repeat("k", 1000+i), make([]byte, 1<<20)); err != nil {
					t.Error(err)
				}
			})
		}
		tasks.Wait()
	})
}
