package server

import (
	"io"
	"testing"

	"github.com/driftless-raft/driftless/internal/firststate"
	counting "github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// withFirstState calls a function in the main loop of an initial member whose peers never start. The function may change
// its copy of the firstState, and must not end the test.
func withFirstState(t *testing.T, machine statemachine.Machine, roles string, do func(*fixtures.Timeline, *firstState)) {
	t.Helper()
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		directory := newDirectory()
		directory.Logger = l.Logger()
		s := serveAlone(l.T, directory, machine, func(s *Server) error {
			return s.Bootstrap(l.T.Context(), &identityOfServer1, membersOf(roles))
		})
		l.Take("")
		mustSucceed(l.T, s.inLoop(l.T.Context(), func(m *mainLoop) { do(l, new(m.first)) }))
	})
}

func TestOnlyAnUnsavableDatabaseWithoutAStoredSnapshotRefusesTheLeadersSnapshot(t *testing.T) {
	for name, row := range map[string]struct {
		machine     statemachine.Machine
		roles       string
		wantRefusal bool
	}{
		"a database":        {committingEach(new(counting.Ledger)), "vvv", true},
		"a state in memory": {new(fixtures.Letters), "vvv", false},
		"a stored snapshot": {committingEach(new(counting.Ledger)), "v", false}, // A single voter takes one by itself.
	} {
		withFirstState(t, row.machine, row.roles, func(l *fixtures.Timeline, f *firstState) {
			applied := f.state.Applied
			f.own.Fails, f.state.Applied = true, 0
			if err := f.checkReplaceable(firstIncarnation(2)); (err != nil) != row.wantRefusal {
				l.T.Errorf("%s: got %v, want a refusal: %t", name, err, row.wantRefusal)
			}
			f.state.Applied = applied
		})
	}
}

// An unsavableLedger is a database whose snapshots fail before their first byte.
type unsavableLedger struct{ counting.Ledger }

func (*unsavableLedger) Snapshot() (write func(io.Writer) error, release func(), err error) {
	return nil, nil, fixtures.ErrInjected
}

func TestReplacingADatabaseIsAWarningUnlessANewMemberKeepsACopyOfLessData(t *testing.T) {
	for name, row := range map[string]struct {
		machine statemachine.Machine
		isNew   bool
		want    string
	}{
		"an initial member": {statemachine.Adapt(new(counting.Ledger)), false, `WARN msg="the cluster's state replaces`},
		"a new member":      {statemachine.Adapt(new(counting.Ledger)), true, `INFO msg="kept a copy`},
		"without a copy":    {statemachine.Adapt(new(unsavableLedger)), true, `WARN msg="the database can't be saved`},
	} {
		withFirstState(t, row.machine, "vvv", func(l *fixtures.Timeline, f *firstState) {
			f.own.Bytes, f.own.Filled = 4<<10, 4<<10
			if row.isNew {
				f.founders = raft.Configuration{}
			}
			if err := f.keep(&raft.Snapshot{Size: 1 << 20}); err != nil {
				l.T.Errorf("%s: got %v, want no error", name, err)
			}
			l.ExpectLogged(name, row.want)
		})
	}
}

func TestAServerThatLacksTheInitialStateCanStillBeElected(t *testing.T) {
	for _, elect := range []func(*steppedServer){(*steppedServer).electByTimeout, (*steppedServer).electByTransfer} {
		withSteppedServer(t, Config{}, func(s *steppedServer) {
			s.replicate(1, commandsOf(1, 1)...)
			s.first.choice.lacks = true
			s.hear(2, raft.Message{Kind: raft.Heartbeat, Commit: 1}, raft.Payload{})
			elect(s)
		})
	}
}

func TestAFollowerExpectsToLackTheInitialStateOnlyIfItsLeadersBytesDiffer(t *testing.T) {
	for differing, want := range map[raft.ID]bool{2: true, 3: false} {
		withSteppedServer(t, Config{}, func(s *steppedServer) {
			s.replicate(0, commandsOf(1, 1)...)
			own := firststate.Fingerprint{Version: 1}
			s.first.own, s.first.founders, s.first.choice.isOpen = own, *membersOf("vvv"), true
			s.sender(2).Info.FirstState, s.sender(3).Info.FirstState = own, own
			s.sender(differing).Info.FirstState.Sum[0]++
			if got := s.first.isAboutToLack(); got != want {
				s.T.Errorf("server 2 leads, and server %d differs: got %t, want %t", differing, got, want)
			}
		})
	}
}

func TestOnlyAFetchOfTheFirstEntryAsksForTheFirstSnapshot(t *testing.T) {
	for _, row := range []struct {
		message raft.Message
		want    bool
	}{
		{raft.Message{Kind: raft.FetchEntry, Index: 1, LogTerm: 1}, true},
		{raft.Message{Kind: raft.FetchEntry, Index: 2, LogTerm: 1}, false},
		{raft.Message{Kind: raft.AppendReply, Index: 1}, false},
	} {
		withSteppedServer(t, Config{}, func(s *steppedServer) {
			s.hear(2, row.message, raft.Payload{})
			if got := s.first.awaited; got != row.want {
				s.T.Errorf("got %t, want %+v", got, row)
			}
		})
	}
}
