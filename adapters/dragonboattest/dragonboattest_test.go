package dragonboattest_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"github.com/driftless-raft/driftless/adapters/dragonboattest"
	"github.com/driftless-raft/driftless/adapters/internal/reporttest"
)

func TestMain(m *testing.M) { reporttest.Main(m) }

func command(r *rand.Rand) []byte { return fmt.Append(nil, 1+r.IntN(9)) }

func lookup(m interface{ Lookup(any) (any, error) }) any {
	answer, _ := m.Lookup(nil)
	return answer
}

func regularTestOf(newMachine func() sm.IStateMachine) func(testing.TB) {
	return func(t testing.TB) {
		dragonboattest.Run(t, dragonboattest.Subject[sm.IStateMachine]{
			New: newMachine, Command: command, Read: func(m sm.IStateMachine) any { return lookup(m) },
		})
	}
}

func concurrentTestOf(newMachine func() concurrent) func(testing.TB) {
	return func(t testing.TB) {
		dragonboattest.Run(t, dragonboattest.Subject[concurrent]{
			New: newMachine, Command: command, Read: func(m concurrent) any { return lookup(m) },
		})
	}
}

func onDiskTestOf(newMachine func(string) onDisk) func(testing.TB) {
	return func(t testing.TB) {
		dragonboattest.Run(t, dragonboattest.Subject[onDisk]{
			NewOnDisk: newMachine, Command: command, Read: func(m onDisk) any { return lookup(m) },
		})
	}
}

func TestWhatIsLegalPasses(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(testing.TB){
		"regular":           regularTestOf(func() sm.IStateMachine { return newRegular(none) }),
		"concurrent":        concurrentTestOf(func() concurrent { return concurrent{newAdder(none)} }),
		"aborted snapshots": concurrentTestOf(func() concurrent { return concurrent{newAdder(abortsSometimes)} }),
		"on disk":           onDiskTestOf(func(directory string) onDisk { return newOnDisk(none, directory) }),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t)
		})
	}
}

func TestEveryFaultIsFound(t *testing.T) {
	t.Parallel()
	reporttest.ExpectFound(t, []reporttest.Fault{
		{
			Name: "a lent command kept", Run: regularTestOf(func() sm.IStateMachine { return newRegular(keepsLent) }),
			Says: `state.Last is "\\x00" instead of "\d": does Update keep Entry.Cmd`,
		},
		{
			Name: "lent entries kept", Run: concurrentTestOf(func() concurrent { return concurrent{newAdder(keepsLent)} }),
			Says: `does Update keep the slice of entries`,
		},
		{
			Name: "a field not saved", Run: regularTestOf(func() sm.IStateMachine { return newRegular(forgetsField) }),
			Says: `(?s)RecoverFromSnapshot.*state.Sum is 0 instead of \d`,
		},
		{
			Name: "a field not saved on disk", Run: onDiskTestOf(func(directory string) onDisk { return newOnDisk(forgetsField, directory) }),
			Says: `(?s)RecoverFromSnapshot.*state.Sum is 0 instead of \d`,
		},
		{
			Name: "the latest state saved", Run: concurrentTestOf(func() concurrent { return concurrent{newAdder(savesLatest)} }),
			Says: `(?s)called PrepareSnapshot, and applied "\d" before SaveSnapshot ran.*applied twice`,
		},
		{
			Name: "a command applied twice", Run: onDiskTestOf(func(directory string) onDisk { return newOnDisk(opensBehind, directory) }),
			Says: `(?s)After a restart, Open returned index 0.*applied twice`,
		},
		{
			Name: "a Sync that does nothing", Run: onDiskTestOf(func(directory string) onDisk { return newOnDisk(syncsNothing, directory) }),
			Says: `Open failed: it returned index 0, but index 1 had been synced`,
		},
		{
			Name: "an error", Run: concurrentTestOf(func() concurrent { return concurrent{newAdder(updateFails)} }),
			Says: `Update got "\d" and failed: no space`,
		},
	})
}

func TestWhatCannotBeTestedIsRefused(t *testing.T) {
	t.Parallel()
	for says, run := range map[string]func(testing.TB){
		"int is no IStateMachine":         func(t testing.TB) { dragonboattest.Run(t, dragonboattest.Subject[int]{}) },
		"needs NewOnDisk":                 onDiskTestOf(nil),
		"needs New, Command and Read":     regularTestOf(nil),
		"dragonboattest does not support": regularTestOf(func() sm.IStateMachine { return newRegular(addsFile) }),
	} {
		if got := reporttest.Failure(t, run); !strings.Contains(got, says) {
			t.Errorf("got %q, want %q", got, says)
		}
	}
}
