package server

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// useLargerSegments leaves a full log room for its snapshots and an election. The rest of a segment of the smallest size
// holds only six such records, and a server that needs a seventh ends.
func useLargerSegments(c *Config) { c.Storage.SegmentBytes = 256 << 10 }

func TestALeaderWithAFullDiskTransfersLeadership(t *testing.T) {
	withProgram(t, 3, program{adapt: useLargerSegments}, func(ctx context.Context, c *testCluster) error {
		full := c.leader(ctx)
		full.disk.fill()
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			for _, s := range c.servers {
				if _, err := s.server.Propose(ctx, make([]byte, 1000)); err == nil && s != full {
					said := false
					err := full.server.inLoop(ctx, func(*mainLoop) { said = full.machine.reportedFull })
					if errors.Is(err, ErrClosed) {
						return fmt.Errorf("the server without space has ended: %w", full.server.Wait())
					}
					if err == nil && !said {
						err = errors.New("the server without space does not say why it does not lead")
					}
					return err
				}
			}
			time.Sleep(unit)
		}
		return errors.New("after a minute the server without space still leads")
	})
}

func TestCloseTransfersLeadership(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		s := c.leader(ctx)
		begun := time.Now()
		if err := s.server.Close(ctx); err != nil {
			return err
		}
		s.up = false
		for _, other := range c.servers {
			for s != other {
				status, err := other.server.Status(ctx)
				if err != nil {
					return err
				}
				if status.Leader.ID != 0 && status.Leader != s.member() {
					break
				}
				time.Sleep(time.Millisecond)
			}
		}
		if took := time.Since(begun); took >= unit*time.Duration(contract.ElectionTimeout) {
			return fmt.Errorf("the others were without a leader for %v, as if it had crashed", took)
		}
		return nil
	})
}

func TestANewLeaderHasATransferTarget(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.bootstrap("vvv")
		s.elect()
		s.Equal("before any log is known", s.currentMetrics().TransferTarget().ID, raft.ID(2))
	})
}

func TestCloseTransfersLeadershipToAServerThatIsUp(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		dead := c.at(max(1+leader.number%3, 1+(leader.number+1)%3)) // whose log is as long as the other's
		timeout := unit * time.Duration(contract.ElectionTimeout)
		time.Sleep(timeout)
		dead.crash()
		time.Sleep(3 * timeout)
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		begun := time.Now()
		if err := leader.server.Close(ctx); err != nil {
			return err
		}
		leader.up = false
		if took := time.Since(begun); took >= timeout {
			return fmt.Errorf("to hand over took %v", took)
		}
		return nil
	})
}

func TestASecondCloseEndsTheWaitForATransfer(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		for _, s := range c.servers {
			if s != leader {
				s.disk.fill() // so that it can't lead
			}
		}
		for range 1000 {
			go func() { _, _ = leader.server.Propose(ctx, make([]byte, 1000)) }()
		}
		time.Sleep(time.Second)
		closed := make(chan error, 1)
		go func() { closed <- leader.server.Close(ctx) }()
		time.Sleep(time.Minute)
		impatient, cancel := context.WithCancel(ctx)
		cancel()
		if err := leader.server.Close(impatient); err != nil {
			return err
		}
		leader.up = false
		return <-closed
	})
}

func TestCloseStartsOneTransferAtATime(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		for _, s := range c.servers {
			if err := c.network.Cut(leader.number, s.number); err != nil {
				return err
			}
		}
		timeout := unit * time.Duration(contract.ElectionTimeout)
		ctx, cancel := context.WithTimeout(ctx, timeout/2)
		defer cancel()
		if err := leader.server.Close(ctx); err != nil {
			return err
		}
		leader.up = false
		asked := 0
		for _, name := range leader.files.journals(leader.directory()) {
			file, err := environment.Open(leader.files, name)
			if err != nil {
				return err
			}
			_, err = trace.ReplayJournal(file, func(_ *trace.Replayed, in *raft.Input, _ *raft.Effects) bool {
				if in.Kind == raft.Transfer {
					asked++
				}
				return true
			})
			if err := errors.Join(err, file.Close()); err != nil {
				return err
			}
		}
		if asked != 1 {
			return fmt.Errorf("it has started %d transfers", asked)
		}
		return nil
	})
}
