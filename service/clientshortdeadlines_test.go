package service_test

// These tests hold the promise of docs/program/failover.md that its bounds also apply to calls with short deadlines.

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A hastyCaller waits only briefly for each call, and pauses after a call that has failed.
type hastyCaller struct{ deadline, pause time.Duration }

var hastyCallers = []hastyCaller{
	{150 * time.Millisecond, 300 * time.Millisecond},
	{150 * time.Millisecond, 4 * time.Second},
	{400 * time.Millisecond, time.Second},
	{700 * time.Millisecond, 4 * time.Second},
}

func (h hastyCaller) String() string {
	return fmt.Sprintf("deadline %v, pause %v", h.deadline, h.pause)
}

// expectService repeats a call until it succeeds. A call that fails after the bound is one too many.
func (h hastyCaller) expectService(c *fixtures.Cluster, bound time.Duration, call func(context.Context) error) {
	c.Helper()
	for end := time.Now().Add(bound); ; time.Sleep(h.pause) {
		err := call(fixtures.WithTimeout(c, h.deadline))
		if err == nil {
			return
		}
		if !time.Now().Before(end) {
			c.Errorf("got %v, want a response within %v", err, bound)
			return
		}
	}
}

// Unlike a frozen server, this server still answers each read: with an error, just after the caller has given up.
func TestAHastyReaderLeavesAFollowerWhoseStateMachineHangs(t *testing.T) {
	for name, connect := range map[string]func(*fixtures.Cluster, raft.ID) (_ *countedClient, ejected *atomic.Uint32){
		"a gRPC balancer": func(c *fixtures.Cluster, hung raft.ID) (*countedClient, *atomic.Uint32) {
			return clientOfStreamBalancer(c, leadingRequestsTo(hung))
		},
		"a sticky balancer": func(c *fixtures.Cluster, hung raft.ID) (*countedClient, *atomic.Uint32) {
			return clientOfStreamBalancer(c, stickingTo(hung))
		},
		"a TCP balancer": func(c *fixtures.Cluster, hung raft.ID) (*countedClient, *atomic.Uint32) {
			ejected := new(atomic.Uint32)
			return clientOfBalancer(c, func() raft.ID {
				if ejected.Load() != 0 {
					return hung%3 + 1
				}
				return hung
			}), ejected
		},
	} {
		for _, caller := range hastyCallers {
			t.Run(fmt.Sprint(name, "/", caller), func(t *testing.T) {
				t.Parallel()
				machines := map[raft.ID]*blockingMachine{}
				adapt := func(id raft.ID, config *service.Config) {
					machines[id] = &blockingMachine{Machine: kv.New(1)}
					config.Machine = machines[id]
				}
				fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
					impairClientLinks(c, memnet.Impairment{Delay: 5 * time.Millisecond})
					hung := c.Follower()
					through, ejected := connect(c, hung)
					read := func(ctx context.Context) error { return expect.ErrOf(through.Query(ctx, nil, client.Linearizable)) }
					expect.Success(c, read(c.Ctx))
					resume := make(chan struct{})
					defer close(resume)
					machines[hung].next.Store(new(func() { <-resume }))
					expect.Success(c, expect.ErrOf(c.NewClient().Apply(c.Ctx, []byte("command"))))
					time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(hung)) })
					caller.expectService(c, 2*failoverBound, read)
				})
			})
		}
	}
}

// The slow disks teach the client to wait long at a stream. All its streams then lead to the server that freezes.
func TestAHastyWriterLeavesAFrozenServerAfterVerySlowDisks(t *testing.T) {
	patient := hastyCaller{deadline: 2 * failoverBound, pause: time.Second}
	for _, caller := range append(slices.Clone(hastyCallers), patient) {
		for name, readsMeanwhile := range map[string]bool{"idle meanwhile": false, "reading meanwhile": true} {
			t.Run(fmt.Sprint(name, "/", caller), func(t *testing.T) {
				t.Parallel()
				fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
					frozen := c.Follower()
					through, ejected := clientOfStreamBalancer(c, leadingRequestsTo(frozen))
					write := func(ctx context.Context) error { return expect.ErrOf(through.Put(ctx, "a", nil)) }
					for range 4 {
						change(c, through.Client)
					}
					slowAllSyncs(c, 4*time.Second)
					expect.Success(c, write(c.Ctx))
					slowAllSyncs(c, 0)
					for range 15 {
						time.Sleep(time.Second)
						if readsMeanwhile { // The reads keep the streams open.
							_, _, _ = through.Get(c.Ctx, "a", client.Linearizable)
							_, _, _ = through.Get(c.Ctx, "a", client.Stale(0))
						}
					}
					silence(c, frozen)
					defer c.Network.Heal()
					ejected.Store(uint32(frozen)) // The balancer leaves the open streams at that server.
					caller.expectService(c, 2*failoverBound, write)
				})
			})
		}
	}
}
