package server

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
)

const outcomeUnknown = "it may or may not have happened: the leader has changed"

// leadUntilDeposed has the server lead, propose commands, and lose leadership to a server that has its earlier entries.
func (s *scriptedServer) leadUntilDeposed(commands ...string) (proposed []*startedCall) {
	s.T.Helper()
	s.lead("vvv")
	s.last = raft.Entry{Index: s.currentMetrics().Last, Term: s.term}
	for _, command := range commands {
		proposed = append(proposed, s.propose(command))
	}
	s.depose()
	return proposed
}

func TestTheNextLeadersEntriesDecideTheOutcomeOfCommands(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		commands := s.leadUntilDeposed("kept", "replaced", "later")
		s.last.Index++
		s.commitEntries(commandEntry("another"))
		commands[0].is("ok")
		commands[1].is("refused: another entry was committed in its place")
		commands[2].is("pending")
		f := s.currentMetrics()
		s.Equal("committed, superseded, refused, waiting", []any{f.Committed, f.Superseded, f.Refused, f.WaitingCommands}, []any{1, 1, 0, 1})
	})
}

func TestOnlyItsOwnEntryCommitsACommand(t *testing.T) {
	for _, applied := range []raft.Entry{{Index: 5, Term: 2}, {Index: 5, Term: 4}, {Index: 6, Term: 3}} {
		r := newRequest()
		r.index, r.term = 5, 3
		p := proposals{counters: new(Counters), waiting: []*request{r}}
		if p.applied(&applied, nil, time.Now()); r.err == nil || !errors.Is(r.err, ErrSuperseded) {
			t.Errorf("after %+v: %v", applied, r.err)
		}
	}
}

func TestACommandIsInDoubtAnElectionTimeoutAfterItsLeaderWasDeposed(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		command := s.leadUntilDeposed("a")[0]
		s.Sleep(scriptedTimeout / 4)
		s.heartbeat(0)
		command.becomes(outcomeUnknown, scriptedTimeout*3/4)
		f := s.currentMetrics()
		s.Equal("unknown, refused, waiting", []any{f.Unknown, f.Refused, f.WaitingCommands}, []any{1, 0, 0})
	})
}

func TestACommandOfAnotherTermExpiresAtALeader(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		command := s.propose("a")
		s.together(func() { s.loop.proposals.waiting[0].term++ }) // as if it were elected again within one pass of the loop
		s.leadFor(scriptedTimeout, 2)
		command.is(outcomeUnknown)
	})
}

func TestACommandOfAnEarlierTermDoesNotDelayLaterAnswers(t *testing.T) {
	earlier, later := newRequest(), newRequest()
	p := proposals{counters: new(Counters), batch: []*request{earlier}}
	p.trackBatch(9, 1)
	p.batch = []*request{later}
	p.trackBatch(5, 3) // the log was truncated in between
	if p.applied(&raft.Entry{Index: 5, Term: 3}, []byte("done"), time.Now()); string(later.response) != "done" || p.count() != 1 {
		t.Errorf("the response is %q, and %d commands wait", later.response, p.count())
	}
}

func TestASnapshotLeavesTheCommandsThatItCoversInDoubt(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		commands := s.leadUntilDeposed("covered", "later")
		s.sendSnapshot(s.last.Index + 1)
		commands[0].is("it may or may not have happened: a snapshot has taken the entry's place")
		commands[1].is("pending")
		s.Equal("waiting", s.currentMetrics().WaitingCommands, 1)
	})
}

func TestCommandsAreAnsweredWhileAMajorityHasNoSpace(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		command := s.propose("a")
		for range 1 + scriptedTimeout/scriptedHeartbeat {
			command.is("pending")
			s.Sleep(scriptedHeartbeat)
			s.answerHeartbeats(true, 2, 3)
		}
		command.is("it may or may not have happened: the log is full: a majority of the servers has no space for it")
		s.disk.hold()
		s.must(s.Compact(s.T.Context())) // it frees no space there
		s.propose("b").is("refused: the log is full")
		s.Equal("waiting", s.currentMetrics().WaitingCommands, 0)
	})
}

func TestAFullLogIsRefusedWithTheReasonWhyTheStateIsNotSaved(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.Storage.Entries = reservedEntries + 5 }, func(s *scriptedServer) {
		s.lead("vvv") // with five entries
		s.must(s.inLoop(s.T.Context(), func(*mainLoop) { s.hosted.Program.Machine = unsavedMachine{new(register.Machine)} }))
		s.propose("a").is("refused: the log is full")
		s.propose("b").is(fmt.Sprintf("refused: the log is full: the state machine has not saved its state: statemachine: SnapshotBytes says %d, and Save wrote 0", new(register.Machine).SnapshotBytes()))
	})
}

func TestAFullLogIsReportedAsBusyWhileASnapshotIsTaken(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.Storage.Entries = reservedEntries + 5 }, func(s *scriptedServer) {
		s.lead("vvv") // with five entries
		s.disk.hold()
		s.propose("a").is("refused: the log is full")
		s.propose("b").is("refused: too much is uncommitted: the log is full until the snapshot that is being taken is durable")
		s.depose()
		s.propose("c").is(outcomeRedirected)
	})
}
