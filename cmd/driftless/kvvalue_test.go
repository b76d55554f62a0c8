package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestAValueComesFromStandardInputUnlessThatIsEmptyByAccident(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	fileAtItsEnd := func(text string) io.Reader {
		file, err := os.Create(filepath.Join(t.TempDir(), "input"))
		if err == nil {
			_, err = file.WriteString(text)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	u.mustRun("kv put key precious")
	for _, step := range []struct {
		name, line string
		input      io.Reader
		code       int
		value      string
	}{
		{name: "a swap without input", line: "cas key 1", input: strings.NewReader(""), code: cli.ExitUsage, value: "precious"},
		{name: "an empty pipe", line: "put key -", input: strings.NewReader(""), code: cli.ExitUsage, value: "precious"},
		{name: "no input", line: "put key", code: cli.ExitUsage, value: "precious"},
		{name: "the end of a loop's input", line: "put key", input: fileAtItsEnd("a\n"), code: cli.ExitUsage, value: "precious"},
		{name: "a swap with a dash", line: "cas key 1 -", input: strings.NewReader("swapped"), value: "swapped"},
		{name: "a dash", line: "put key -", input: strings.NewReader("-"), value: "-"},
		{name: "a pipe", line: "put key -", input: strings.NewReader("piped"), value: "piped"},
		{name: "a dash after --", line: "put key -- -", input: strings.NewReader("a loop's input"), value: "-"},
		{name: "a dash and more", line: "put key - more", input: strings.NewReader("piped"), code: cli.ExitUsage, value: "-"},
		{name: "an empty file", line: "put key", input: fileAtItsEnd("")},
	} {
		words := strings.Fields(step.line)
		c := u.command(slices.Insert(slices.Clone(words), 1, "--timeout", testTimeout.String())...)
		c.Stdin = step.input
		said, _ := c.CombinedOutput()
		if code, value := c.ProcessState.ExitCode(), u.mustRun("kv get "+words[1]); code != step.code || value != step.value {
			t.Errorf("%s: got exit code %d and value %q, want %d and %q: %s", step.name, code, value, step.code, step.value, said)
		}
	}
}
