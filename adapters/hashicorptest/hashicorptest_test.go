package hashicorptest_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/hashicorptest"
	"github.com/driftless-raft/driftless/adapters/internal/reporttest"
)

func TestMain(m *testing.M) { reporttest.Main(m) }

// testOf returns a test of the stores that a function makes.
func testOf(newStore func() *store) func(testing.TB) {
	return func(t testing.TB) {
		hashicorptest.Run(t, hashicorptest.Subject[*store]{New: newStore, Command: command, Read: (*store).view})
	}
}

func batchingTestOf(newFSM func() raft.FSM) func(testing.TB) {
	return func(t testing.TB) {
		hashicorptest.Run(t, hashicorptest.Subject[raft.FSM]{
			New: newFSM, Command: command, Read: func(fsm raft.FSM) any { return fsm.(batchingStore).view() },
		})
	}
}

func TestWhatIsLegalPasses(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(testing.TB){
		"plain":                testOf(func() *store { return newStore(none) }),
		"batches":              batchingTestOf(func() raft.FSM { return batchingStore{newStore(none)} }),
		"a lock until Release": testOf(func() *store { return newStore(locksUntilRelease) }),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t)
		})
	}
}

func TestASnapshotMayContainLaterCommandsThatCanBeRepeated(t *testing.T) {
	t.Parallel()
	hashicorptest.Run(t, hashicorptest.Subject[*latest]{
		New:     func() *latest { return new(latest) },
		Command: command,
		Read:    func(l *latest) any { return l.value.Load() },
	})
}

func TestEveryFaultIsFound(t *testing.T) {
	t.Parallel()
	reporttest.ExpectFound(t, []reporttest.Fault{
		{
			Name: "a field not saved", Run: testOf(func() *store { return newStore(forgetsField) }),
			Says: `^A server applied "add ." and took a snapshot.\nAfter a crash, .* FSM.Restore, and FSM.Apply answered "add ." with .*\n.*store.serial is 0 instead of 1`,
		},
		{
			Name: "a clock", Run: testOf(func() *store { return newStore(usesClock) }),
			Says: `store.stamp is \d+ instead of \d+: does FSM.Apply use a clock`,
		},
		{
			Name: "a clock in seconds", Run: testOf(func() *store { return newStore(usesSeconds) }),
			Says: `(?s)a second apart.*store.stamp is \d+ instead of \d+: does FSM.Apply use a clock`,
		},
		{
			Name: "the order of a map", Run: testOf(func() *store { return newStore(usesMapOrder) }),
			Says: `(?s)"evict .", without a crash.*store.counts.*the order of a map`,
		},
		{
			Name: "a command applied twice", Run: testOf(func() *store { return newStore(sharesMap) }),
			Says: `(?s)before FSMSnapshot.Persist ran.*store.counts.*applied twice`,
		},
		{
			Name: "old state kept", Run: testOf(func() *store { return newStore(mergesOnRestore) }),
			Says: `(?s)A follower that had applied only "add .".*store.counts\["."\] is 1 instead of missing: does FSM.Restore discard`,
		},
		{
			Name: "an error of Restore", Run: testOf(func() *store { return newStore(restoreFails) }),
			Says: `FSM.Restore failed: unknown version.$`,
		},
		{
			Name: "an error of Persist", Run: testOf(func() *store { return newStore(persistFails) }),
			Says: `FSMSnapshot.Persist failed: unknown type.$`,
		},
		{
			Name: "a panic", Run: testOf(func() *store { return newStore(panicsAfterRestore) }),
			Says: `FSM.Restore, and FSM.Apply got "add ." and panicked: assignment to entry in nil map \(store_test.go:\d+\)`,
		},
		{
			Name: "a configuration taken for a command", Run: batchingTestOf(func() raft.FSM { return batchingStore{newStore(ignoresType)} }),
			Says: `BatchingFSM.ApplyBatch got an entry that is not a command, and panicked`,
		},
		{
			Name: "the bounds of a batch", Run: batchingTestOf(func() raft.FSM { return batchingStore{newStore(stampsBatch)} }),
			Says: `(?s)one in a batch.*store.stamp is 1 instead of 2`,
		},
		{Name: "a Read that varies", Run: testWithLocals, Says: `Does Read change the state`},
	})
}

// testWithLocals needs local variables and imports to be copied into the generated test.
func testWithLocals(t testing.TB) {
	separator := ","
	join := func(keys []string) string { return strings.Join(keys, separator) }
	hashicorptest.Run(t, hashicorptest.Subject[*store]{
		New:     func() *store { return newStore(none) },
		Command: command,
		Read: func(s *store) any {
			if reporttest.Repaired {
				return nil
			}
			return join(slices.Collect(maps.Keys(s.counts)))
		},
	})
}

func TestATestThatProvesNothingFails(t *testing.T) {
	t.Parallel()
	correct := func() *store { return newStore(none) }
	for says, s := range map[string]hashicorptest.Subject[*store]{
		"needs New, Command and Read": {Command: command, Read: (*store).view},
		"nothing was compared":        {New: correct, Command: command, Read: func(*store) any { return nil }},
		"FSM.Restore was not tested":  {New: func() *store { return newStore(declines) }, Command: command, Read: (*store).view},
	} {
		if got := reporttest.Failure(t, func(t testing.TB) { hashicorptest.Run(t, s) }); !strings.Contains(got, says) {
			t.Errorf("got %q, want %q", got, says)
		}
	}
}

func TestEveryFSMIsClosedAndCommandsMayBeLarge(t *testing.T) {
	t.Parallel()
	open := 0
	hashicorptest.Run(t, hashicorptest.Subject[*store]{
		New:     func() *store { open++; return newStore(none) },
		Command: func(r *rand.Rand) []byte { return append(command(r), strings.Repeat("x", 2000)...) },
		Read:    (*store).view,
		Close:   func(*store) { open-- },
	})
	if open != 0 {
		t.Errorf("%d are open", open)
	}
}
