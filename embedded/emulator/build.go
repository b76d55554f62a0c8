package emulator

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// A Program is a firmware image that [Build] has compiled for a board.
type Program struct {
	File string // an ELF file
	// Flash and RAM are how many bytes it takes of each, its stack included.
	Flash, RAM int
}

// Tools returns an error with installation instructions if TinyGo or QEMU is
// missing.
func Tools() error {
	_, err := tool("find")
	return err
}

// Build builds the program of a package, without a heap, for one of the boards of
// embedded/tinygo/target. The package is named by its folder in this module, such as
// embedded/firmware; further arguments are TinyGo's.
func Build(board, program, file string, arguments ...string) (*Program, error) {
	root, err := Root()
	if err != nil {
		return nil, err
	}
	given := append([]string{"-board", board, "-o", file}, arguments...)
	output, err := tool("build", append(given, filepath.Join(root, program))...)
	if err != nil {
		return nil, err
	}
	p := &Program{File: file}
	lines := strings.Split(strings.TrimSpace(output), "\n")
	if _, err := fmt.Sscanf(lines[len(lines)-1], "flash=%d ram=%d", &p.Flash, &p.RAM); err != nil {
		return nil, fmt.Errorf("embedded/tinygo/build printed %q, which has no sizes: %w", output, err)
	}
	return p, nil
}

// Run runs a program to completion on a board with only a serial line, and
// returns its output. Further arguments go to the emulator. Runs are
// deterministic.
func Run(board, file string, arguments ...string) (string, error) {
	return tool("run", append([]string{"-board", board, file}, arguments...)...)
}

// Root is the folder of this module's sources, where the caller must be.
func Root() (string, error) {
	const module = "github.com/driftless-raft/driftless"
	output, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		return "", fmt.Errorf("boards are programmed from the sources of %s: run this inside a checkout", module)
	}
	return strings.TrimSpace(string(output)), nil
}

// tool runs a script in embedded/tinygo and returns its output. An error
// includes the script's standard error.
func tool(name string, arguments ...string) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	command := exec.Command(filepath.Join(root, "embedded", "tinygo", name), arguments...)
	var output, failure bytes.Buffer
	command.Stdout, command.Stderr = &output, &failure
	if err := command.Run(); err != nil {
		return output.String(), errors.Join(fmt.Errorf("embedded/tinygo/%s: %w", name, err), errors.New(strings.TrimSpace(failure.String())))
	}
	return output.String(), nil
}
