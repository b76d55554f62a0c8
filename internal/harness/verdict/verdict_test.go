package verdict

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A command ends as a test wants it to.
type command struct {
	Flags
	Troubles int

	end     error
	nothing bool // not even a report comes of it
}

type report struct {
	Outcome
	Troubles int `json:"troubles"`
}

func (c *command) Validate() error {
	if c.Troubles < 0 {
		return errors.New("--troubles can't be negative")
	}
	return nil
}

func (c *command) Try(_ context.Context, folder string, _ *os.File) (Report, error) {
	if c.nothing {
		return nil, c.end
	}
	return &report{Troubles: c.Troubles}, errors.Join(c.end, os.WriteFile(filepath.Join(folder, "log"), nil, 0o600))
}

func (r *report) WriteText(out io.Writer) { fmt.Fprintf(out, "%s: %s\n", r.Verdict, r.Finding) }

// try runs a command line, with TMPDIR a folder of its own.
func try(t *testing.T, c *command, out io.Writer, line string) (code int, complaint string) {
	t.Helper()
	t.Setenv("TMPDIR", t.TempDir())
	terminal, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	code = Run("trouble", "Make trouble.", c, strings.Fields(line), out, terminal)
	said, err := os.ReadFile(terminal.Name())
	if err != nil {
		t.Fatal(err)
	}
	return code, string(said)
}

// left is what is in the folder for temporary files.
func left(t *testing.T) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(os.TempDir(), "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestOnlyAFindingIsAVerdict(t *testing.T) {
	for _, c := range []struct {
		end     error
		nothing bool
		code    int
		said    string
		kept    int
	}{
		{end: nil, code: ExitPassed, said: "passed"},
		{end: fmt.Errorf("at last: %w", FindingError("a write is gone")), code: ExitFailed, said: "at last: a write is gone", kept: 1},
		{end: errors.New("no socket"), code: ExitBroken, said: "no socket"},
		{end: errors.New("no tool"), nothing: true, code: ExitBroken, said: "no tool"},
	} {
		var out bytes.Buffer
		code, complaint := try(t, &command{end: c.end, nothing: c.nothing}, &out, "")
		if code != c.code || !strings.Contains(out.String()+complaint, c.said) {
			t.Errorf("%v: exit code %d, %q and %q: wanted %d and %q", c.end, code, out.String(), complaint, c.code, c.said)
		}
		if evidence := left(t); len(evidence) != c.kept {
			t.Errorf("%v: left %q, wanted %d files", c.end, evidence, c.kept)
		}
	}
}

func TestAReportForProgramsTellsHowToMakeTheTroubleAgain(t *testing.T) {
	var out bytes.Buffer
	code, _ := try(t, &command{}, &out, "--json --seed 7 --troubles 3 --keep")
	var r report
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || code != ExitPassed || r.Seed != 7 || r.Troubles != 3 || r.Verdict != Passed {
		t.Errorf("exit code %d, %v: %s", code, err, out.String())
	}
	if evidence := left(t); len(evidence) != 1 || filepath.Dir(evidence[0]) != r.Evidence {
		t.Errorf("the evidence is said to be in %s, and is %q", r.Evidence, evidence)
	}
}

func TestBadUsageExitsWithTwoAndSaysWhy(t *testing.T) {
	for line, why := range map[string]string{
		"--troubles=-1": "can't be negative",
		"--seed x":      "--seed",
		"--bogus":       "--help",
		"5":             "5",
	} {
		var out bytes.Buffer
		if code, complaint := try(t, &command{}, &out, line); code != ExitUsage || out.Len() != 0 || !strings.Contains(complaint, why) {
			t.Errorf("%s: exit code %d, stdout %q, stderr %q: wanted 2, nothing, and %q", line, code, out.String(), complaint, why)
		}
	}
}

func TestHelpIsNoError(t *testing.T) {
	var out bytes.Buffer
	if code, _ := try(t, &command{}, &out, "--help"); code != ExitPassed || !strings.Contains(out.String(), "--keep") {
		t.Errorf("exit code %d: %s", code, out.String())
	}
}

// full is a disk with no space left.
type full struct{}

func (full) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestAResultThatCannotBeWrittenIsAnError(t *testing.T) {
	for _, line := range []string{"--json", ""} {
		if code, complaint := try(t, &command{}, full{}, line); code != ExitBroken || !strings.Contains(complaint, "no space") {
			t.Errorf("%q: exit code %d: %s", line, code, complaint)
		}
	}
}
