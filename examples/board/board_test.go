//go:build unix

package main_test

import (
	"testing"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
)

func TestTheExampleIsAServer(t *testing.T) {
	slow.Test(t)
	program := emulatortest.Program(t, "lm3s6965evb", "examples/board")
	board := emulatortest.Start(t, &emulator.Options{Program: program.File, Machine: "lm3s6965evb"})
	emulatortest.Talk(t, board, "", "driftless core="+raft.Fingerprint)
	emulatortest.Talk(t, board, "#1 bootstrap 7 1/b 1/b\n", "#1 done")
	emulatortest.Talk(t, board, "", "leads ")
	emulatortest.Talk(t, board, "#2 set limit 72\n", `#2 done "72"`)
	emulatortest.Talk(t, board, "#3 switch 3 on\n", "#3 done relays 3")
}
