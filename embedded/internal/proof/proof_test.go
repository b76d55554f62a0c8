package proof_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
	"github.com/driftless-raft/driftless/embedded/internal/proof"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/wasi"
)

func TestTheHostAllocatesNothing(t *testing.T) {
	// The runtime itself may allocate now and then: the average of some runs leaves that out.
	allocations := testing.AllocsPerRun(5, func() {
		proof.RunCore(func(string) {})
		proof.RunServer(func(string) {})
	})
	if allocations != 0 {
		t.Errorf("there were %v allocations, want none", allocations)
	}
}

// onBoard returns what a proof program prints when run on an emulated board, and the
// program.
func onBoard(t *testing.T, board, name string) (string, *emulator.Program) {
	t.Helper()
	program := emulatortest.Program(t, board, "embedded/internal/proof/"+name)
	output, err := emulator.Run(board, program.File)
	if err != nil {
		t.Fatalf("the proof program failed on the board: %v\nits output:\n%s", err, output)
	}
	return output, program
}

// inWebAssembly returns what a proof program prints when run as WebAssembly.
func inWebAssembly(t *testing.T, name string) string {
	t.Helper()
	output, err := wasi.Run(t, buildWithGo(t, name, "GOOS=wasip1", "GOARCH=wasm"), nil, nil)
	if err != nil {
		t.Fatalf("running as WebAssembly: %v\nits output:\n%s", err, output)
	}
	return output
}

// Without this test a linker that overlooks allocations would pass for a proof.
func TestAnAllocatingProgramDoesNotLink(t *testing.T) {
	slow.Test(t)
	emulatortest.Need(t)
	emulatortest.WatchSources(t, "embedded/internal/proof/allocating")
	const program = "allocating/main.go"
	_, err := emulator.Build(boards[0], "embedded/internal/proof/allocating", filepath.Join(t.TempDir(), "allocating.elf"))
	if err == nil {
		t.Fatal("a program that allocates was linked with -gc=none: the no-heap proof proves nothing")
	}
	message := err.Error()
	if want := "linker could not find symbol runtime.alloc"; !strings.Contains(message, want) {
		t.Fatalf("linking failed for another reason than %q:\n%s", want, message)
	}
	source, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(source), "\n") {
		place := fmt.Sprintf("embedded/internal/proof/%s:%d:", program, i+1)
		if strings.HasSuffix(line, "// allocates") && !strings.Contains(message, place) {
			t.Errorf("the error does not name %s%s\n%s", place, line, message)
		}
	}
}

// onHost returns what a proof program prints when run here.
func onHost(t *testing.T, program string) string {
	t.Helper()
	output, err := exec.Command(buildWithGo(t, program)).CombinedOutput()
	if err != nil {
		t.Fatalf("the proof program failed on the host: %v\nits output:\n%s", err, output)
	}
	return string(output)
}

// buildWithGo builds a proof program with ordinary Go and the capacities of
// boards, which are part of a node's state and so of the hashes. For this reason
// the host runs it as a program too, instead of calling Run from the test.
func buildWithGo(t *testing.T, program string, environment ...string) string {
	t.Helper()
	emulatortest.WatchSources(t, "embedded/internal/proof/"+program)
	file := filepath.Join(t.TempDir(), "board.out")
	build := exec.Command("go", "build", "-tags=driftless_board", "-o", file, "./"+program)
	build.Env = append(os.Environ(), environment...)
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the proof program with %q: %v\n%s", environment, err, output)
	}
	return file
}

// checkBudget compares the sizes of a program with budget.json:
// growth is then a decision and not an accident.
func checkBudget(t *testing.T, program *emulator.Program) {
	t.Helper()
	content, err := os.ReadFile("budget.json")
	if err != nil {
		t.Fatal(err)
	}
	var budget struct {
		Flash int `json:"flash_bytes"`
		RAM   int `json:"ram_bytes"` // variables and stack
	}
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&budget); err != nil {
		t.Fatalf("budget.json: %v", err)
	}
	flash, ram := program.Flash, program.RAM
	t.Logf("flash: %d of %d bytes, RAM with stack: %d of %d bytes", flash, budget.Flash, ram, budget.RAM)
	if flash > budget.Flash {
		t.Errorf("the proof program takes %d bytes of flash, %d over its budget (embedded/internal/proof/budget.json)", flash, flash-budget.Flash)
	}
	if ram > budget.RAM {
		t.Errorf("the proof program takes %d bytes of RAM, %d over its budget (embedded/internal/proof/budget.json)", ram, ram-budget.RAM)
	}
}
