package service_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A voterFault disables a voter, and returns the function that repairs it.
type voterFault func(c *fixtures.Cluster, id raft.ID) (repair func())

func slowSyncs(takes time.Duration) voterFault {
	return func(c *fixtures.Cluster, id raft.ID) func() {
		c.Disk(id).SetDelay(func(o memfs.Operation) time.Duration {
			if o.Kind != memfs.Sync {
				return 0
			}
			return delayOfFile(o, takes)
		})
		return func() { c.Disk(id).SetDelay(nil) }
	}
}

// voterFaults keep a voter from taking over.
var voterFaults = map[string]voterFault{
	"dead": func(c *fixtures.Cluster, id raft.ID) func() {
		c.Kill(id)
		return func() { c.Start(id) }
	},
	"cut off": func(c *fixtures.Cluster, id raft.ID) func() {
		c.Isolate(id)
		return c.Network.Heal
	},
	"hung disk": func(c *fixtures.Cluster, id raft.ID) func() {
		repaired := make(chan struct{})
		c.Disk(id).SetDelay(func(o memfs.Operation) time.Duration {
			if o.Kind == memfs.Sync && delayOfFile(o, time.Hour) > 0 {
				<-repaired
			}
			return 0
		})
		return func() { close(repaired) }
	},
	"full disk": func(c *fixtures.Cluster, id raft.ID) func() {
		c.Disk(id).SetFree(0)
		writer := c.NewClient()
		c.Until("the space that the log has reserved is used up", func() bool {
			expect.Success(c, expect.ErrOf(writer.Apply(c.Ctx, make([]byte, 32<<10))))
			return c.Status(id).Last+2 < c.Status(c.Leader()).Last
		})
		return func() { c.Disk(id).SetFree(memfs.AmpleBytes) }
	},
	"syncs of six seconds": slowSyncs(6 * time.Second),
}

// keepWriting starts a write at each interval, whether or not the earlier writes have ended. The function that it
// returns stops that, and tells for about how long writes were held up. A healthy write takes no virtual time.
func keepWriting(c *fixtures.Cluster, interval time.Duration) (stop func() (heldUp time.Duration)) {
	writer := c.NewClient(c.Leader())
	ctx, cancel := context.WithCancel(c.Context())
	var tasks sync.WaitGroup
	var delayed atomic.Int64
	tasks.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(interval) {
			tasks.Go(func() {
				began := time.Now()
				_, err := writer.Apply(ctx, []byte("command"))
				if time.Since(began) > 0 || (err != nil && ctx.Err() == nil) {
					delayed.Add(1)
				}
			})
		}
	})
	return func() time.Duration {
		cancel()
		tasks.Wait()
		return time.Duration(delayed.Load()) * interval
	}
}

// startTransfer requests a transfer as 'driftless cluster transfer' does, and returns a channel for the outcome.
func startTransfer(c *fixtures.Cluster, to raft.ID, timeout time.Duration) <-chan error {
	operator := c.NewClient(c.Leader())
	return fixtures.InBackground(func() error {
		ctx, cancel := context.WithTimeout(c.Context(), timeout)
		defer cancel()
		return operator.Cluster(ctx, func(leader api.ClusterClient) error {
			return expect.ErrOf(leader.Transfer(ctx, &api.TransferRequest{To: uint32(to)}))
		})
	})
}

// A hangingMachine takes any command, and hangs in the next one for as long as a test says.
type hangingMachine struct {
	statemachine.Machine
	hang atomic.Int64 // is a time.Duration.
}

func (m *hangingMachine) Apply(raft.Index, []byte) []byte {
	time.Sleep(time.Duration(m.hang.Swap(0)))
	return nil
}

// withTransferTarget runs a test with three hangingMachines, and chooses a follower as the target.
func withTransferTarget(t *testing.T, test func(c *fixtures.Cluster, target raft.ID)) {
	t.Helper()
	adapt := func(_ raft.ID, config *service.Config) { config.Machine = &hangingMachine{Machine: kv.New(1)} }
	fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
		time.Sleep(5 * time.Second)
		test(c, c.Follower())
	})
}

func TestWritesContinueWhileATransferWaitsForTheRepairOfItsTarget(t *testing.T) {
	lasts := slow.Pick(time.Minute, time.Hour)
	for name, disable := range voterFaults {
		t.Run(name, func(t *testing.T) {
			withTransferTarget(t, func(c *fixtures.Cluster, target raft.ID) {
				repair := disable(c, target)
				stop := keepWriting(c, 400*time.Millisecond)
				time.Sleep(4 * time.Second)
				ended := startTransfer(c, target, lasts+time.Minute)
				time.Sleep(lasts)
				if heldUp := stop(); heldUp != 0 {
					c.Errorf("writes were held up for %v, want 0", heldUp)
				}
				repair()
				expect.Success(c, <-ended)
			})
		})
	}
}

func TestAnIdleLeaderBeginsNoTransferToASilentVoter(t *testing.T) {
	withTransferTarget(t, func(c *fixtures.Cluster, target raft.ID) {
		c.Kill(target)
		time.Sleep(4 * time.Second)
		writer := c.NewClient(c.Leader())
		ended := startTransfer(c, target, time.Second)
		expect.Duration(c, 0, func() { expect.Success(c, expect.ErrOf(writer.Apply(c.Ctx, []byte("command")))) })
		<-ended
	})
}

func expectNotBegun(c *fixtures.Cluster, err error, because string) {
	c.Helper()
	failure, is := errors.AsType[*client.Error](err)
	if !is || failure.Reason != protocol.NotCaughtUp || failure.Unknown || !strings.Contains(err.Error(), "has not begun, because "+because) {
		c.Errorf("got %v, want %s because %s", err, protocol.NotCaughtUp, because)
	}
}

func TestATransferThatHasNotBegunSaysWhy(t *testing.T) {
	for name, want := range map[string]string{
		"dead": "does not respond", "cut off": "does not respond", "full disk": "has a full log or disk",
		"hung disk": "has not stored the latest entries", "syncs of six seconds": "has not stored the latest entries",
	} {
		t.Run(name, func(t *testing.T) {
			withTransferTarget(t, func(c *fixtures.Cluster, target raft.ID) {
				defer voterFaults[name](c, target)()
				stop := keepWriting(c, 400*time.Millisecond)
				time.Sleep(8 * time.Second)
				want = fmt.Sprint("server ", target, " ", want)
				expectNotBegun(c, <-startTransfer(c, target, 30*time.Second), want)

				leader := c.Services[c.Leader()].Server()
				err := leader.Transfer(c.Context(), raft.Member{ID: target, Incarnation: 100 + uint32(target)})
				if refusal, _ := errors.AsType[*server.Error](err); fmt.Sprint(err) != "refused: "+want || refusal.Code != raft.NotCaughtUp {
					c.Errorf("got %v from Server.Transfer, want a refusal because %s", err, want)
				}
				if heldUp := stop(); heldUp != 0 {
					c.Errorf("writes were held up for %v, want 0", heldUp)
				}
			})
		})
	}
}

func TestATransferToAVoterWhoseStateMachineHangsHoldsUpNoWrites(t *testing.T) {
	lasts := slow.Pick(3*time.Minute, time.Hour)
	withTransferTarget(t, func(c *fixtures.Cluster, target raft.ID) {
		fixtures.ConfigOf(c.Services[target]).Machine.(*hangingMachine).hang.Store(int64(lasts + 20*time.Second))
		stop := keepWriting(c, 200*time.Millisecond)
		time.Sleep(15 * time.Second)
		expectNotBegun(c, <-startTransfer(c, target, lasts), fmt.Sprint("server ", target, " has a state machine that hangs"))
		if heldUp := stop(); heldUp != 0 {
			c.Errorf("writes were held up for %v of %v, want 0", heldUp, lasts)
		}
		time.Sleep(10 * time.Second)
	})
}

func TestATransferSucceedsIfItsTargetIsOnlySlow(t *testing.T) {
	farAway := func(c *fixtures.Cluster, id raft.ID) func() {
		fixtures.ImpairBothWays(c, c.Leader(), id, memnet.Impairment{Delay: 150 * time.Millisecond})
		return c.Network.Heal
	}
	allDisksSlow := func(c *fixtures.Cluster, _ raft.ID) func() {
		slowAllSyncs(c, 2*time.Second)
		return func() { slowAllSyncs(c, 0) }
	}
	for name, slowDown := range map[string]voterFault{
		"round trips of 300 ms": farAway, "syncs of two seconds": slowSyncs(2 * time.Second), "such syncs everywhere": allDisksSlow,
	} {
		for load, interval := range map[string]time.Duration{"busy": 50 * time.Millisecond, "idle": time.Minute} {
			t.Run(name+", "+load, func(t *testing.T) {
				withTransferTarget(t, func(c *fixtures.Cluster, target raft.ID) {
					repair := slowDown(c, target)
					stop := keepWriting(c, interval)
					time.Sleep(20 * time.Second)
					expect.Success(c, <-startTransfer(c, target, 15*time.Second))
					repair()
					stop()
				})
			})
		}
	}
}
