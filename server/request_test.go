package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
)

func TestAReadAtALearnerFailsWhenTheLeaderIsLost(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		learner := c.at(1 + leader.number%3)
		if _, err := c.replace(ctx, learner, leader, 0); err != nil {
			return err
		}
		for _, s := range c.servers {
			if s != learner {
				s.crash()
			}
		}
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		for range 2 { // at once after the leader was lost, and later
			err := learner.server.Read(ctx, raft.Linearizable, func() {})
			if refused, is := errors.AsType[*Error](err); !is || refused.Code != raft.NotLeader {
				return fmt.Errorf("it was answered with %w", err)
			}
			time.Sleep(10 * time.Second)
		}
		if status, err := learner.server.Status(ctx); err != nil || status.Leader.ID != 0 {
			return fmt.Errorf("server %d leads, says the learner: %w", status.Leader.ID, err)
		}
		return nil
	})
}

func TestAReadWithZeroStalenessIsLinearizable(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		alone := c.leader(ctx)
		for _, s := range c.servers {
			if s != alone {
				s.crash()
			}
		}
		for _, staleness := range []time.Duration{0, -time.Second} { // the rest of a time that is over
			if alone.server.ReadWithin(ctx, staleness, func() {}) == nil {
				return fmt.Errorf("within %v, a server without a majority has served it", staleness)
			}
		}
		return nil
	})
}

func TestACommandAtARemovedLeaderIsAnswered(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		var voters []contract.Member
		for _, s := range c.servers {
			if s != leader {
				voters = append(voters, contractMember(s.member()))
			}
		}
		if err := leader.server.Change(ctx, configuration(voters, nil)); err != nil {
			return err
		}
		time.Sleep(time.Minute)
		r, begun := newRequest(), time.Now()
		err := leader.server.inLoop(ctx, func(m *mainLoop) { // as if it had come too late to be committed
			r.index, r.term = m.driver.Node().Last()+1, m.driver.Node().Term()
			m.proposals.waiting = append(m.proposals.waiting, r)
		})
		if err != nil {
			return err
		}
		<-r.done
		if took := time.Since(begun); !r.err.Unknown || took > time.Minute {
			return fmt.Errorf("it was answered after %v: %w", took, r.err)
		}
		return nil
	})
}

func TestWaitingRequestsAreLimited(t *testing.T) {
	withCluster(t, 2, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		c.at(3 - leader.number).crash() // so that no round is ever confirmed
		refused, reads := 0, 0
		all := leader.server.Calls(func(calls []*Call) {
			for _, call := range calls {
				if errors.Is(call.Err, ErrBusy) {
					refused++
				}
			}
		})
		for ; reads < 3*maxWaitingRequests && refused == 0; reads += 1024 { // in no time
			calls := make([]*Call, 1024)
			for i := range calls {
				calls[i] = &Call{Mode: raft.Linearizable, Look: func() {}}
			}
			all.Start(calls)
			if _, err := leader.server.Status(ctx); err != nil { // it has taken them
				return err
			}
		}
		if refused == 0 {
			return fmt.Errorf("%d reads wait, and none was refused", reads)
		}
		return nil
	})
}

func TestASlowCommandIsLoggedAfterTheWallClockWasSetBack(t *testing.T) {
	var log bytes.Buffer
	s := &Server{config: Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	now := time.Now()
	r := &request{since: now.Add(-time.Minute)}
	for _, at := range []time.Time{now.AddDate(1, 0, 0), now, now} {
		s.reportReply(t.Context(), r, nil, at)
	}
	if said := strings.Count(log.String(), "slow"); said != 2 {
		t.Errorf("of three slow commands in two seconds %d were logged", said)
	}
}

// This test is for the race detector.
func TestCancellingACommandDoesNotRaceWithItsAnswer(t *testing.T) {
	s := startSingleServer(t, t.TempDir(), &Config{ElectionTimeout: time.Second})
	until := func(holds func(*Metrics) bool) {
		for {
			if f, err := s.server.Metrics(t.Context()); err != nil {
				t.Fatal(err)
			} else if holds(f) {
				return
			}
		}
	}
	until(func(f *Metrics) bool { return f.Role == raft.Leader && f.Applied == f.Last })
	s.disk.hold()
	ctx, cancel := context.WithCancel(t.Context())
	left := make(chan struct{})
	go func() {
		defer close(left)
		_, _ = s.server.Propose(ctx, []byte{1}) // it may be answered in the end
	}()
	until(func(f *Metrics) bool { return f.WaitingCommands == 1 && f.Applied < f.Last })
	cancel()
	s.disk.release()
	until(func(f *Metrics) bool { return f.WaitingCommands == 0 })
	<-left
	if err := s.server.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
