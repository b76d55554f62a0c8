package server

import (
	"io"
	"testing"

	"github.com/driftless-raft/driftless/internal/firststate"
	counting "github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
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

// A log of 0.11.0 has a choice without an offer. A leader can't send its state until that choice is committed, so the
// followers must store it.
func TestAFollowerWithOtherBytesStoresOnlyAChoiceThatIsNotOfferedAndAppliesNeither(t *testing.T) {
	for isOffered, wantLast := range map[bool]raft.Index{true: 0, false: 1} {
		withSteppedServer(t, Config{}, func(s *steppedServer) {
			s.first.replicated, s.first.choice.isOpen = true, true
			source := firststate.Source{Member: firstIncarnation(2), State: firststate.Fingerprint{Version: 1}, IsOffered: isOffered}
			s.replicate(1, applier.EncodeSource(source))
			s.Equal("the last entry", s.driver.Node().Last(), wantLast)
			s.Equal("the last applied entry", s.state.Applied, raft.Index(0))
		})
	}
}
