package main_test

import (
	"debug/dwarf"
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// A budget is what the firmware for seven members may take, in bytes. Growth beyond it is
// a decision and not an accident.
type budget struct {
	Flash     int `json:"flash_bytes"`      // all
	RAM       int `json:"ram_bytes"`        // all, the stack included
	CoreFlash int `json:"core_flash_bytes"` // of package raft
	CoreRAM   int `json:"core_ram_bytes"`   // a node, its input and its effects
}

// checkBudget fails if a size exceeds its budget.
func checkBudget(t *testing.T, what string, taken, most int) {
	t.Helper()
	t.Logf("%s: %d of %d bytes", what, taken, most)
	if taken > most {
		t.Errorf("%s takes %d bytes, %d more than embedded/firmware/budget.json allows", what, taken, taken-most)
	}
}

// What boards use of their stacks is measured by embedded/boards.
func TestTheFirmwareForSevenMembersKeepsToItsBudget(t *testing.T) {
	slow.Test(t)
	text, err := os.ReadFile("budget.json")
	if err != nil {
		t.Fatal(err)
	}
	var most budget
	if err := json.Unmarshal(text, &most); err != nil {
		t.Fatal(err)
	}
	for _, board := range []string{"emcraft-sf2", "lm3s6965evb"} {
		t.Run(board, func(t *testing.T) {
			program := emulatortest.Program(t, board, "embedded/firmware")
			checkBudget(t, "flash", program.Flash, most.Flash)
			checkBudget(t, "RAM with the stack", program.RAM, most.RAM)
			keepTheCore(t, program.File, &most)
		})
	}
}

func keepTheCore(t *testing.T, program string, most *budget) {
	t.Helper()
	file, err := elf.Open(program)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	debug, err := file.DWARF()
	if err != nil {
		t.Fatal(err)
	}
	const core = "github.com/driftless-raft/driftless/raft."
	code, err := codeFrom(debug, "/raft/")
	if err != nil {
		t.Fatal(err)
	}
	constants, variables, err := dataOf(file, core)
	if err != nil {
		t.Fatal(err)
	}
	checkBudget(t, "the core's flash", code+constants, most.CoreFlash)
	ram := variables
	for _, name := range []string{"Node", "Input", "Effects"} {
		size, err := sizeOf(debug, core+name)
		if err != nil {
			t.Fatal(err)
		}
		ram += size
	}
	checkBudget(t, "the core's RAM", ram, most.CoreRAM)
	if driver, err := sizeOf(debug, core+"Driver"); err == nil {
		t.Logf("with its driver, and messages that wait for a write: %d bytes", driver+variables)
	}
}

// codeFrom is how many bytes of instructions come from the source files of a folder,
// wherever the compiler has put them.
func codeFrom(debug *dwarf.Data, folder string) (int, error) {
	total := 0
	for units := debug.Reader(); ; units.SkipChildren() {
		unit, err := units.Next()
		if err != nil || unit == nil {
			return total, err
		}
		lines, err := debug.LineReader(unit)
		if err != nil {
			return 0, err
		}
		if lines == nil {
			continue
		}
		var line, next dwarf.LineEntry
		for err = lines.Next(&line); err == nil; line = next {
			if err = lines.Next(&next); err != nil {
				break
			}
			// What was left out by the linker has been put at address 0.
			if !line.EndSequence && line.Address > 0 && strings.Contains(line.File.Name, folder) {
				total += int(next.Address - line.Address)
			}
		}
		if !errors.Is(err, io.EOF) {
			return 0, err
		}
	}
}

// dataOf is how many bytes a package's constants and variables take.
func dataOf(file *elf.File, prefix string) (constants, variables int, err error) {
	symbols, err := file.Symbols()
	for _, s := range symbols {
		if elf.ST_TYPE(s.Info) != elf.STT_OBJECT || !strings.HasPrefix(s.Name, prefix) {
			continue
		}
		if file.Sections[s.Section].Flags&elf.SHF_WRITE != 0 {
			variables += int(s.Size)
		} else {
			constants += int(s.Size)
		}
	}
	return constants, variables, err
}

// sizeOf is the size of a type.
func sizeOf(debug *dwarf.Data, name string) (int, error) {
	for reader := debug.Reader(); ; {
		entry, err := reader.Next()
		if err != nil {
			return 0, err
		}
		if entry == nil {
			return 0, fmt.Errorf("the program has no type %s", name)
		}
		if entry.Tag != dwarf.TagTypedef || entry.Val(dwarf.AttrName) != name {
			continue
		}
		of, err := debug.Type(entry.Offset)
		if err != nil {
			return 0, err
		}
		return int(of.Size()), nil
	}
}
