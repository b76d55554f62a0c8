package server

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// cutOff drops the messages from a server, those to it, or both.
func (c *testCluster) cutOff(s *testServer, from, to bool) {
	for _, other := range c.servers {
		if from {
			_ = c.Cut(s.number, other.number) // it never fails
		}
		if to {
			_ = c.Cut(other.number, s.number)
		}
	}
}

// startCommand proposes a command that no other caller does. Its error is sent on the channel.
func (s *testServer) startCommand(ctx context.Context) <-chan error {
	answered, server := make(chan error, 1), s.server
	go func() {
		_, err := server.Propose(ctx, []byte("unique"))
		answered <- err
	}()
	time.Sleep(unit)
	return answered
}

// replaceLeader pauses the leader, and returns the next one once that has committed commands.
func (c *testCluster) replaceLeader(ctx context.Context, old *testServer) (*testServer, error) {
	old.pause()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(unit) {
		for _, s := range c.servers {
			if s == old {
				continue
			}
			if _, err := s.server.Propose(ctx, []byte{1}); err == nil {
				return s, nil
			}
		}
	}
	return nil, errors.New("no other server leads after a minute")
}

func TestACommandWhoseEntryIsOverwrittenIsSuperseded(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		old := c.leader(ctx)
		c.cutOff(old, true, false)
		answered := old.startCommand(ctx)
		if _, err := c.replaceLeader(ctx, old); err != nil {
			return err
		}
		c.repair()
		old.unpause()
		if err := <-answered; !errors.Is(err, ErrSuperseded) {
			return fmt.Errorf("it was answered with %w", err)
		}
		return nil
	})
}

// The followers have the command, and commit it without their leader.
func TestACommandThatMayBeCommittedHasAnUnknownOutcome(t *testing.T) {
	for name, interrupt := range map[string]func(c *testCluster, leader *testServer, cancel func()) error{
		"the leader steps down": func(*testCluster, *testServer, func()) error { return nil },
		"the caller gives up": func(_ *testCluster, _ *testServer, cancel func()) error {
			cancel()
			return nil
		},
		"the server ends": func(_ *testCluster, leader *testServer, _ func()) error {
			leader.server.cancel()
			return nil
		},
		"a snapshot replaces it": func(c *testCluster, leader *testServer, _ func()) error {
			next, err := c.replaceLeader(context.Background(), leader)
			if err == nil {
				err = next.server.Compact(context.Background())
			}
			time.Sleep(electionTimeout)
			c.repair()
			leader.unpause()
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
				leader := c.leader(ctx)
				if err := c.proposeFor(ctx, time.Second); err != nil {
					return err
				}
				c.cutOff(leader, false, true)
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				answered := leader.startCommand(ctx)
				if err := interrupt(c, leader, cancel); err != nil {
					return err
				}
				err := <-answered
				if failure, is := errors.AsType[*Error](err); !is || !failure.Unknown {
					return fmt.Errorf("it was answered with %w", err)
				}
				return nil
			})
		})
	}
}

// expectNoFreshRead starts reads of all modes together at a server that has missed a command, and expects only those to
// be served that accept any staleness.
func expectNoFreshRead(s *testServer) error {
	calls := []*Call{
		{Mode: raft.Stale}, {Mode: raft.Lease}, {Mode: raft.Stale}, {Mode: raft.Linearizable}, {Mode: raft.Stale}, {Staleness: electionTimeout / 2},
	}
	answered := make(chan *Call, len(calls))
	s.server.Calls(func(calls []*Call) {
		for _, call := range calls {
			answered <- call
		}
	}).Start(calls)
	s.unpause()
	for range calls {
		if call := <-answered; (call.Err == nil) != (call.Mode == raft.Stale) {
			return fmt.Errorf("a read of mode %d within %v was answered with %w", call.Mode, call.Staleness, call.Err)
		}
	}
	return nil
}

func TestALeaderThatWasReplacedDuringAPauseServesOnlyStaleReads(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		if err := c.proposeFor(ctx, time.Second); err != nil {
			return err
		}
		old := c.leader(ctx)
		c.cutOff(old, true, true)
		if _, err := c.replaceLeader(ctx, old); err != nil {
			return err
		}
		return expectNoFreshRead(old)
	})
}

func TestAFollowerThatIsCutOffServesOnlyStaleReads(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		if err := c.proposeFor(ctx, time.Second); err != nil {
			return err
		}
		leader, follower := c.leader(ctx), c.follower(ctx)
		if err := follower.server.Read(ctx, raft.Linearizable, func() {}); err != nil { // now it knows its state to be fresh
			return err
		}
		c.cutOff(follower, true, true)
		if _, err := leader.server.Propose(ctx, []byte{1}); err != nil {
			return err
		}
		time.Sleep(electionTimeout/2 + unit) // beyond the bound, and before the follower gives up its leader
		return expectNoFreshRead(follower)
	})
}
