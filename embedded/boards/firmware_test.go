//go:build unix && slow

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
)

// firmware builds a program for one of the boards.
func firmware(t *testing.T, machine, program string) kind {
	t.Helper()
	if testing.Short() {
		t.Skip("it is about programs on boards, of which the race detector knows nothing")
	}
	return kind{machine, emulatortest.Program(t, machine, program).File}
}

// startFleet bootstraps a cluster without faults.
func startFleet(t *testing.T, boards int, kinds ...kind) *fleet {
	t.Helper()
	folder, err := os.MkdirTemp("", "boards") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	f, err := newFleet(folder, boards, kinds, rand.New(rand.NewPCG(1, 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(f.close(), os.RemoveAll(folder)); err != nil {
			t.Error(err)
		}
	})
	if err := f.bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f
}

// expect asks a board until its answer has what is wanted.
func (f *fleet) expect(t *testing.T, b *board, command, want string) {
	t.Helper()
	answer := ""
	if err := f.until(t.Context(), "the answer never comes", func() (_ bool, err error) {
		answer, err = f.execute(t.Context(), b, command)
		return strings.Contains(answer+" ", want), err
	}); err != nil {
		t.Fatalf("%v answers %s with %s, never with %s: %v", b, command, answer, want, err)
	}
}

func TestSevenBoardsOfTwoKindsLoseNothingAndKeepToTheirStacks(t *testing.T) {
	f := startFleet(t, 7, firmware(t, "emcraft-sf2", "embedded/firmware"), firmware(t, "lm3s6965evb", "embedded/firmware"))
	if err := newWorkload(f, 4).run(t.Context(), 0, func(uint64) {}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("../firmware/budget.json")
	if err != nil {
		t.Fatal(err)
	}
	var budget struct {
		Stack int `json:"stack_bytes"`
	}
	if err := json.Unmarshal(text, &budget); err != nil {
		t.Fatal(err)
	}
	for _, b := range f.boards {
		stats, err := f.execute(t.Context(), b, "stats")
		if err != nil {
			t.Fatal(err)
		}
		var used int
		_, figure, _ := strings.Cut(stats, " stack=")
		if _, err := fmt.Sscan(figure, &used); err != nil || used > budget.Stack {
			t.Errorf("%v, an %s, has used %d bytes of its stack (%v); embedded/firmware/budget.json allows %d", b, b.machine, used, err, budget.Stack)
		}
		t.Logf("%v, an %s: %d bytes of stack", b, b.machine, used)
	}
}

// An operator restores an old flash image, which lacks later votes and
// entries.
func TestABoardWithAnOldFlashImageSaysSoAndIsAdmittedAgain(t *testing.T) {
	f := startFleet(t, 3, firmware(t, "emcraft-sf2", "embedded/firmware"))
	old := f.boards[0]
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(f.cut(old))
	image, err := os.ReadFile(old.flash)
	must(err)
	must(f.switchOn(t.Context(), old))
	must(f.awaitAgreement(t.Context()))
	f.expect(t, old, "read linearizable 14", "done ") // agreement alone does not show that a peer has heard of this boot
	must(f.cut(old))
	must(os.WriteFile(old.flash, image, 0o600))
	for range 2 { // it remembers that
		must(f.switchOn(t.Context(), old))
		f.expect(t, old, "status", " role=stopped ")
		f.expect(t, old, "status", "the store is an older copy")
		must(f.cut(old))
	}
	must(old.erase())
	must(f.restart(t.Context(), old))
	must(f.awaitAgreement(t.Context()))
}

// An isolated leader releases the relays by itself, and the next leader drives
// them.
func TestOneBoardDrivesTheRelays(t *testing.T) {
	f := startFleet(t, 3, firmware(t, "lm3s6965evb", "embedded/firmware"), firmware(t, "emcraft-sf2", "embedded/firmware"))
	now, err := f.awaitStableLeader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	leader := f.boards[now.leader-1]
	f.expect(t, leader, "switch 3 on", "done relays 3")
	f.expect(t, leader, "stats", " relays=8 ")
	for _, other := range f.boards {
		if other != leader {
			f.expect(t, other, "read stale 14", "done relays 3")
			f.expect(t, other, "stats", " relays=0 ")
		}
	}
	f.isolate(leader)
	f.expect(t, leader, "stats", " relays=0 ")
	within, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	next, err := f.elections.after(within, now.term)
	if err != nil {
		t.Fatal(err)
	}
	f.expect(t, f.boards[next.leader-1], "stats", " relays=8 ")
}

// One of its tasks hangs, which then says nothing but what it sees the board drive.
func TestABoardThatHangsLetsGoOfItsRelaysAndIsReset(t *testing.T) {
	hanging := firmware(t, "lm3s6965evb", "embedded/firmware/hanging")
	b := emulatortest.Start(t, &emulator.Options{Program: hanging.program, Machine: hanging.machine})
	emulatortest.Talk(t, b, "", greeting)
	emulatortest.Talk(t, b, "bootstrap 7 1/b 1/b\n", "done")
	emulatortest.Talk(t, b, "", "leads")
	emulatortest.Talk(t, b, "switch 3 on\n", "done relays 3")
	emulatortest.Talk(t, b, "!", "hangs, and drives")
	emulatortest.Talk(t, b, "", "hangs, and does not drive")
	emulatortest.Talk(t, b, "", greeting)
}

// No interrupt comes to a program that has failed, also not that of the timer which else lets
// go of the relays.
func TestABoardThatFailsLetsGoOfItsRelays(t *testing.T) {
	failing := firmware(t, "lm3s6965evb", "embedded/firmware/hanging")
	folder, err := os.MkdirTemp("", "failing") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	b := emulatortest.Start(t, &emulator.Options{Program: failing.program, Machine: failing.machine, Debugger: filepath.Join(folder, "debugger")})
	emulatortest.Talk(t, b, "", greeting)
	emulatortest.Talk(t, b, "bootstrap 7 1/b 1/b\n", "done")
	emulatortest.Talk(t, b, "", "leads")
	emulatortest.Talk(t, b, "switch 3 on\n", "done relays 3")
	for driven := false; !driven; {
		if err := b.Say("stats\n"); err != nil {
			t.Fatal(err)
		}
		line, on := <-b.Lines()
		if !on {
			t.Fatal("the board is gone")
		}
		driven = strings.Contains(line+" ", " relays=8 ")
	}
	const outputs = 0x40007400 // which pins of port D are
	driven, err := b.Fail("?", outputs, waitTimeout)
	if err != nil || driven != 0 {
		t.Errorf("the board has failed, and drives %08b: %v", driven, err)
	}
}
