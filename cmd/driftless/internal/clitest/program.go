package clitest

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// Mutated writes a copy of one of the core's source files in which the code that matches rule is replaced by instead.
// It returns a map from the original's path to the copy's path, for [OverlayOf]. The rule is a regular expression that
// must match exactly once, and should not spell out private names.
func Mutated(t *testing.T, root, directory, name, rule, instead string) map[string]string {
	t.Helper()
	original := filepath.Join(root, name)
	source, failure := os.ReadFile(original)
	if failure != nil {
		t.Fatal(failure)
	}
	pattern := regexp.MustCompile(rule)
	if len(pattern.FindAllIndex(source, -1)) != 1 {
		t.Fatalf("%q does not stand once in %s: break another line of it", rule, name)
	}
	changed := filepath.Join(directory, filepath.Base(name))
	if failure := os.WriteFile(changed, pattern.ReplaceAll(source, []byte(instead)), 0o600); failure != nil {
		t.Fatal(failure)
	}
	return map[string]string{original: changed}
}

// OverlayOf writes an overlay for the go command that replaces files, and returns its path.
func OverlayOf(t *testing.T, directory string, files map[string]string) string {
	t.Helper()
	overlay, failure := json.Marshal(map[string]any{"Replace": files})
	if failure != nil {
		t.Fatal(failure)
	}
	name := filepath.Join(directory, "overlay.json")
	if failure := os.WriteFile(name, overlay, 0o600); failure != nil {
		t.Fatal(failure)
	}
	return name
}

// RunProgram runs a program and returns what it wrote and its exit code.
func RunProgram(t *testing.T, directory, name string, arguments ...string) (out []byte, code int) {
	t.Helper()
	c := exec.CommandContext(t.Context(), name, arguments...)
	c.Dir = directory
	out, failure := c.Output()
	if exited := new(exec.ExitError); failure != nil && !errors.As(failure, &exited) {
		t.Fatal(failure)
	}
	return out, c.ProcessState.ExitCode()
}
