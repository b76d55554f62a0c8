package service_test

// These tests hold the promise of docs/program/failover.md that its bounds also apply to calls with short deadlines.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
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

// Each fault lasts, and begins either between two calls or while a call waits for a lock that is held.
func TestAHastyLockerIsServedInTimeWhateverItsDeadline(t *testing.T) {
	callers := append(slices.Clone(hastyCallers), hastyCaller{450 * time.Millisecond, time.Millisecond},
		hastyCaller{1400 * time.Millisecond, time.Millisecond})
	for _, name := range slow.Pick([]string{"the leader freezes"}, slices.Sorted(maps.Keys(clientFaults))) {
		for _, caller := range callers {
			for _, isWaiting := range []bool{false, true} {
				t.Run(fmt.Sprint(name, "/", caller, "/waiting: ", isWaiting), func(t *testing.T) {
					t.Parallel()
					fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
						clientFaults[name].meet(c, func(cell *failoverCell) { cell.lockAfterFault(caller, isWaiting) })
					})
				})
			}
		}
	}
}

func (c *failoverCell) lockAfterFault(caller hastyCaller, isWaiting bool) {
	if isWaiting {
		expect.Success(c, expect.ErrOf(c.NewClient().Lock(c.Ctx, "held", nil, time.Hour)))
		ctx := fixtures.WithTimeout(c.Cluster, caller.deadline)
		go func() { _, _ = c.through.Lock(ctx, "held", nil, time.Minute) }() // It can only time out.
		time.Sleep(100 * time.Millisecond)
	}
	begun := time.Now()
	c.strike()
	if isWaiting {
		time.Sleep(caller.deadline - 100*time.Millisecond)
	}
	caller.expectService(c.Cluster, c.within-time.Since(begun), c.lockAnother)
}

// A lock that is held, a link that is slower than the deadline, and a pause of all servers look alike to such a caller.
func TestAHastyLockerThatIsNeverServedHasABoundedCost(t *testing.T) {
	const joinBytes, statusBytes = 60, 40 // These are what the requests for a place in the queue and for a status take.
	for name, row := range map[string]struct {
		link         memnet.Impairment
		bytesPerCall int64
	}{
		"the lock is held":       {bytesPerCall: joinBytes},
		"the link is slow":       {link: memnet.Impairment{Delay: 150 * time.Millisecond}, bytesPerCall: joinBytes + statusBytes},
		"all servers are silent": {link: memnet.Impairment{Cut: true}, bytesPerCall: joinBytes + statusBytes},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
				cell := &failoverCell{Cluster: c, through: clientOfMembers(c)}
				expect.Success(c, expect.ErrOf(c.NewClient().Lock(c.Ctx, "held", nil, time.Hour)))
				change(c, cell.through.Client)
				time.Sleep(10 * time.Second) // The client connects to all members.
				opened, written := cell.through.opened.Load(), cell.through.written.Load()
				impairClientLinks(c, row.link)
				lasts, calls := slow.Pick(time.Minute, time.Hour), int64(0)
				for end := time.Now().Add(lasts); time.Now().Before(end); calls++ {
					ctx, cancel := context.WithTimeout(c.Context(), 200*time.Millisecond)
					_, err := cell.through.Lock(ctx, "held", nil, time.Minute)
					if cancel(); !errors.Is(err, context.DeadlineExceeded) {
						c.Fatalf("got %v, want a timeout", err)
					}
					time.Sleep(300 * time.Millisecond)
				}
				if got := (cell.through.written.Load() - written) / calls; got > row.bytesPerCall {
					c.Errorf("got %d bytes for each call, want at most %d", got, row.bytesPerCall)
				}
				// After half an hour without a call, gRPC closes the connections to the two followers, and the client reopens them.
				if got, most := cell.through.opened.Load()-opened, 2*int64(lasts/(30*time.Minute)); got > most {
					c.Errorf("got %d new connections, want at most %d", got, most)
				}
				c.Network.Heal()
				ctx, cancel := context.WithTimeout(c.Context(), 3*failoverBound)
				defer cancel()
				expect.Success(c, cell.lockAnother(ctx))
			})
		})
	}
}
