package service_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A lockRequest waits for the lock "a" from the fleet's host, and returns its token, or 0 and the answer.
type lockRequest func(ctx context.Context, wait time.Duration) (token uint64, answer string)

func lockOverGRPC(c *fixtures.Cluster, at raft.ID) lockRequest {
	locks := api.NewLocksClient(c.Dial(at, grpc.WithContextDialer(c.Network.Dialer(fleetHost))))
	return func(ctx context.Context, wait time.Duration) (uint64, string) {
		if at != c.Leader() {
			ctx = fixtures.ForwardedTo(ctx, protocol.ForLeader)
		}
		request := &api.AcquireRequest{Key: "a", Value: []byte("fleet"), TtlMs: 3_600_000, WaitMs: new(uint64(wait.Milliseconds()))}
		response, err := locks.Acquire(ctx, request)
		return response.GetRevision(), fmt.Sprint(reasonIn(err), response.GetWaitedMs()/1000)
	}
}

func lockOverHTTP(c *fixtures.Cluster, at raft.ID) lockRequest {
	web := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return c.Network.Dialer(fleetHost)(ctx, address)
	}}
	return func(ctx context.Context, wait time.Duration) (uint64, string) {
		body := fmt.Sprintf(`{"key": "a", "value": "fleet", "ttl": "1h", "wait": "%v"}`, wait)
		request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+memhosts.Address(at)+"/v1/lock", strings.NewReader(body))
		response, err := web.RoundTrip(request)
		if err != nil {
			return 0, err.Error()
		}
		defer response.Body.Close()
		var got struct {
			Revision uint64
			WaitedMs uint64 `json:"waited_ms"`
			Error    struct{ Reason string }
		}
		_ = json.NewDecoder(response.Body).Decode(&got)
		return got.Revision, fmt.Sprint(got.Error.Reason, got.WaitedMs/1000)
	}
}

// withWaiters runs a test for each protocol, at the leader and through a follower. Another client holds the lock.
func withWaiters(t *testing.T, test func(c *fixtures.Cluster, at raft.ID, wait lockRequest, held *client.Lock)) {
	for name, request := range map[string]func(*fixtures.Cluster, raft.ID) lockRequest{"gRPC": lockOverGRPC, "HTTP": lockOverHTTP} {
		for role, choose := range map[string]func(*fixtures.Cluster) raft.ID{
			"leader": (*fixtures.Cluster).Leader, "follower": (*fixtures.Cluster).Follower,
		} {
			t.Run(name+"/"+role, func(t *testing.T) {
				fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
					held, err := c.NewClient().Lock(c.Context(), "a", nil, time.Hour)
					expect.Success(c, err)
					test(c, choose(c), request(c, choose(c)), held)
				})
			})
		}
	}
}

func TestASilentWaiterIsPassedOverAndGetsTheLockWhenItIsBack(t *testing.T) {
	withWaiters(t, func(c *fixtures.Cluster, at raft.ID, wait lockRequest, held *client.Lock) {
		answered := make(chan string, 1)
		go func() {
			token, answer := wait(c.Ctx, time.Hour)
			answered <- fmt.Sprint(token > 0, " ", answer)
		}()
		time.Sleep(time.Second)
		release := hold(c, memhosts.Host(at), fleetHost)
		time.Sleep(39 * time.Second)
		expect.Success(c, held.Unlock(c.Ctx))
		expectWithin(c, 10*time.Millisecond, func() {
			next, err := c.NewClient().Lock(fixtures.WithTimeout(c, time.Second), "a", nil, time.Hour)
			expect.Success(c, err)
			expect.Success(c, next.Unlock(c.Ctx))
		})
		release()
		if got := <-answered; got != "true 40" && got != "true 41" {
			c.Errorf("got %q, want the lock after 40 or 41 seconds", got)
		}
	})
}

func TestASilentWaiterWhoseTimeIsUpGetsAnAnswerWhenItIsBack(t *testing.T) {
	withWaiters(t, func(c *fixtures.Cluster, at raft.ID, wait lockRequest, _ *client.Lock) {
		time.AfterFunc(time.Second, func() { time.AfterFunc(19*time.Second, hold(c, memhosts.Host(at), fleetHost)) })
		expectWithin(c, 20*time.Second, func() {
			token, got := wait(c.Ctx, 10*time.Second)
			isUnknown := got == protocol.OutcomeUnknown+"0" // A follower has withdrawn the request.
			if token != 0 || at != c.Leader() && !isUnknown || at == c.Leader() && got != "0" && got != protocol.Mismatch+"0" {
				c.Errorf("got the token %d and %q, want no lock", token, got)
			}
		})
	})
}

func TestAWaiterAtTheLeaderKeepsItsPlaceThroughASilence(t *testing.T) {
	withWaiters(t, func(c *fixtures.Cluster, at raft.ID, wait lockRequest, held *client.Lock) {
		if at != c.Leader() {
			return // Through a follower, a waiter that was silent joins the end of the queue.
		}
		ctx, cancel := context.WithCancel(c.Ctx)
		defer cancel()
		go wait(ctx, time.Hour)
		time.Sleep(time.Second)
		later := c.NewClient()
		go func() { _, _ = later.Lock(ctx, "a", []byte("later"), time.Hour) }()
		time.AfterFunc(10*time.Second, hold(c, memhosts.Host(at), fleetHost))
		time.Sleep(12 * time.Second)
		expect.Success(c, held.Unlock(c.Ctx))
		time.Sleep(time.Second)
		if got, _, _ := later.Get(c.Ctx, "a", client.Linearizable); string(got.Value) != "fleet" {
			c.Errorf("got the holder %q, want the first waiter", got.Value)
		}
	})
}

// The waiter's server is the old leader, the new leader, or a follower of both.
func TestADeadWaiterGetsNoLockAfterAChangeOfLeader(t *testing.T) {
	for name, isFreedFirst := range map[string]bool{"freed before": true, "freed afterwards": false} {
		for step := raft.ID(1); step <= 2; step++ {
			t.Run(fmt.Sprint(name, "/", step), func(t *testing.T) {
				withWaiters(t, func(c *fixtures.Cluster, at raft.ID, wait lockRequest, held *client.Lock) {
					ctx, cancel := context.WithCancel(c.Ctx)
					defer cancel()
					go wait(ctx, time.Hour)
					time.Sleep(time.Second)
					defer hold(c, memhosts.Host(at), fleetHost)()
					time.Sleep(10 * time.Second)
					if isFreedFirst {
						expect.Success(c, held.Unlock(c.Ctx))
					}
					next := uint32((c.Leader()+step-1)%3 + 1)
					fixtures.ExpectTransfer(c, c.Leader(), next, next)
					time.Sleep(500 * time.Millisecond)
					if !isFreedFirst {
						expect.Success(c, held.Unlock(c.Ctx))
					}
					time.Sleep(5 * time.Second)
					if got, exists, err := c.NewClient().Get(c.Ctx, "a", client.Linearizable); exists || err != nil {
						c.Errorf("got the holder %q and %v, want a free lock", got.Value, err)
					}
				})
			})
		}
	}
}

func TestAnHTTPWaiterThatWasSilentWaitsOnAtTheNextLeader(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		held, err := c.NewClient().Lock(c.Ctx, "a", nil, time.Hour)
		expect.Success(c, err)
		at, leader := c.Follower(), c.Leader()
		time.AfterFunc(time.Second, func() { time.AfterFunc(10*time.Second, hold(c, memhosts.Host(at), fleetHost)) })
		answered := fixtures.InBackground(func() error {
			if token, answer := lockOverHTTP(c, at)(c.Ctx, time.Hour); token == 0 {
				return errors.New(answer)
			}
			return nil
		})
		time.Sleep(20 * time.Second)
		third := uint32(6 - at - leader)
		fixtures.ExpectTransfer(c, leader, third, third)
		time.Sleep(5 * time.Second)
		expect.Success(c, held.Unlock(c.Ctx))
		expect.Success(c, <-answered)
	})
}
