//go:build unix && slow

package main_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
	"github.com/driftless-raft/driftless/raft"
)

// This test needs TinyGo and QEMU, which embedded/tinygo/install provides. Run it with go test -tags=slow.
func TestTheExampleIsAServer(t *testing.T) {
	board := emulatortest.Start(t, &emulator.Options{Program: build(t), Machine: "lm3s6965evb"})
	emulatortest.Talk(t, board, "", "driftless core="+raft.Fingerprint)
	emulatortest.Talk(t, board, "#1 bootstrap 7 1/b 1/b\n", "#1 done")
	emulatortest.Talk(t, board, "", "leads ")
	emulatortest.Talk(t, board, "#2 set limit 72\n", `#2 done "72"`)
	emulatortest.Talk(t, board, "#3 switch 3 on\n", "#3 done relays 3")
}

// build compiles the program in the current directory, which may belong to any module, and returns the ELF file.
func build(t *testing.T) string {
	emulatortest.Need(t)
	emulatortest.WatchSources(t, "examples/board") // Otherwise, go test would reuse its result after a change.
	if _, err := os.ReadDir("."); err != nil {     // This does the same for the files of a copy of the example.
		t.Fatal(err)
	}
	driftless, err := emulator.Root()
	if err != nil {
		t.Fatal(err)
	}
	find := filepath.Join(driftless, "embedded/tinygo/find")
	tinygo := output(t, find)
	t.Setenv("GOTOOLCHAIN", output(t, find, "--toolchain"))

	target := filepath.Join(driftless, "embedded/tinygo/target/lm3s6965evb.json")
	file := filepath.Join(t.TempDir(), "board.elf")
	output(t, tinygo, "build", "-target="+target, "-panic=trap", "-ldflags=-extldflags=-L"+driftless, "-o", file, ".")
	return file
}

// output runs a command, and returns its standard output without the final newline.
func output(t *testing.T, name string, arguments ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), name, arguments...)
	command.Stderr = t.Output()
	text, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return strings.TrimSpace(string(text))
}
