package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/peers"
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
				calls[i] = &Call{Mode: raft.Linearizable, Read: func() {}}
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
		s.reportReply(t.Context(), r, nil, at, nil)
	}
	if said := strings.Count(log.String(), "slow"); said != 2 {
		t.Errorf("of three slow commands in two seconds %d were logged", said)
	}
}

// This test is for the race detector.
func TestCancellingACommandDoesNotRaceWithItsAnswer(t *testing.T) {
	fixtures.RunInVirtualTime(t, cancelACommandThatIsBeingAnswered)
}

func cancelACommandThatIsBeingAnswered(t *testing.T) {
	s := startSingleServer(t, inMemory(&Config{ElectionTimeout: time.Second}))
	until := func(holds func(*Metrics) bool) {
		for ; ; time.Sleep(unit) {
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

const (
	outcomeCancelled = "refused: context canceled"
	outcomeClosed    = "refused: the server has stopped"
)

func TestACommandMayBeAsLongAsConfigured(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.CommandBytes = 3 }, func(s *scriptedServer) {
		s.lead("vvv")
		s.propose("four").is("refused: the proposal is too large: the command is too long")
		command := s.propose("two").is("pending")
		s.acknowledge(2)
		command.is("ok")
	})
}

func TestARequestThatIsCancelledInTimeHasNoEffect(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		last := s.currentMetrics().Last
		s.together(func() {
			for _, r := range []*startedCall{
				s.propose("a"),
				s.begin(func(ctx context.Context) error { return s.Transfer(ctx, firstIncarnation(2)) }),
				s.begin(func(ctx context.Context) error { return s.Read(ctx, raft.Stale, func() { s.T.Error("it was served") }) }),
			} {
				r.cancel()
				r.is(outcomeCancelled)
			}
		})
		f := s.currentMetrics()
		s.Equal("last, abandoned, waiting", []any{f.Last, f.Abandoned, f.WaitingCommands}, []any{last, 1, 0})
		s.Equal("transfers", len(s.sentTo(2, raft.TimeoutNow)), 0)
		s.must(s.stop())
		s.Equal("proposals in the journal", s.recorded(raft.Propose), last-1) // all but the no-op
	})
}

func TestTheErrorThatHasEndedAContextIsNotTheOutcomeOfTheCommand(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		ctx, cancel := context.WithCancelCause(context.Background())
		time.AfterFunc(time.Millisecond, func() { cancel(&Error{Err: ErrSuperseded}) })
		_, err := s.Propose(ctx, []byte("a"))
		s.Equal("superseded, cancelled", []bool{errors.Is(err, ErrSuperseded), errors.Is(err, context.Canceled)}, []bool{false, true})
	})
}

func TestACommandThatIsCancelledInTheLogHasAnUnknownOutcome(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		command := s.propose("a")
		command.cancel()
		command.is("it may or may not have happened: context canceled")
	})
}

func TestACancelledReadWaitsForItsRunningFunction(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		read := s.begin(func(ctx context.Context) error { return s.Read(ctx, raft.Stale, func() { time.Sleep(time.Second) }) })
		read.cancel()
		read.becomes("ok", time.Second)
	})
}

func TestWhenAServerEndsOnlyCommandsInItsLogAreInDoubt(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		s.disk.hold()
		inLog, queued, read := s.propose("a"), s.propose("b"), s.read(raft.Linearizable)
		s.cancel()
		synctest.Wait()
		s.must(s.stop())
		inLog.is("it may or may not have happened: the server has stopped")
		queued.is(outcomeClosed)
		read.is(outcomeClosed)
	})
}

func TestARequestIsRefusedWhileTooManyWait(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.together(func() {
			s.events.drain(nil, maxWaitingRequests) // as if so many had no answer
			s.propose("a").is("refused: too many requests are waiting")
		})
		s.Equal("refused", s.currentMetrics().RefusedRequests, 1)
	})
}

func TestACommandThatTakesLongerThanAnElectionTimeoutIsLogged(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		for slow := range 2 {
			s.propose("a")
			s.propose("b")
			s.leadFor(scriptedTimeout+time.Duration(slow), 2)
			s.acknowledge(2)
			s.ExpectCount(slow, `WARN msg="a write was slow to commit"`) // one a second
		}
		s.ExpectCount(1, `took=2.000000001s bytes=2`)
	})
}

func TestTheSpansOfACommandFollowEachOther(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		s.propose("other")
		s.acknowledge(2)
		start := time.Now()
		s.disk.hold()
		s.machine.delay = 4 * time.Millisecond
		command := s.propose("traced")
		s.Sleep(time.Millisecond)
		s.disk.release()
		s.Sleep(2 * time.Millisecond)
		s.acknowledge(2)
		command.becomes("ok", s.machine.delay)
		// The caller's goroutine reports the reply, so that span may reach the tracer before those of the main loop.
		slices.SortStableFunc(s.spans, func(a, b Span) int { return a.Begin.Compare(b.Begin) })
		s.Equal("spans", describeSpans(s.spans, start), []string{"append 0s-0s", "fsync 0s-1ms", "quorum 0s-3ms", "apply 3ms-7ms", "reply 7ms-7ms"})
		f := s.currentMetrics()
		s.Equal("the exemplar", f.Followed, Exemplar{sampledTrace, 3 * time.Millisecond, start.Add(3 * time.Millisecond)})
		s.Equal("committed, and the times", []any{f.Committed, countOf(&f.CommitTimes), f.CommitTimes.Sum, f.ApplyTimes.Sum},
			[]any{2, 2, 3 * time.Millisecond, 4 * time.Millisecond})
	})
}

func TestARefusedCommandHasNoSpans(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.propose("traced").is(outcomeRedirected)
		s.commitEntries(commandEntry("at its index"))
		s.Equal("spans and refusals", []any{len(s.spans), s.currentMetrics().Refused}, []any{0, 1})
	})
}

func TestAFollowerTracesTheCommandsThatItsLeaderNames(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		frame := make([]byte, peers.TracedFrameBytes)
		(&peers.TracedEntry{Trace: sampledTrace.ID, Parent: sampledTrace.Parent, Index: 1, Term: 1}).Encode(frame)
		s.write(2, frame)
		s.commitEntries(commandEntry("a"))
		s.Equal("spans", describeSpans(s.spans, time.Now()), []string{"append 0s-0s", "fsync 0s-0s", "apply 0s-0s"})
	})
}
