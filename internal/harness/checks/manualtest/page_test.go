//go:build unix

package manualtest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"
)

var (
	codeBlock = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")
	fileName  = regexp.MustCompile(`^(?://|#) (\w+\.\w+)\n`)
)

// readPage returns the files in a page, by the names in their first lines, and its blocks of shell commands.
func readPage(t *testing.T, name string) (files map[string]string, commands []string) {
	t.Helper()
	files = map[string]string{}
	for _, block := range codeBlock.FindAllStringSubmatch(readFile(t, "docs/"+name), -1) {
		if block[1] == "sh" {
			commands = append(commands, block[2])
		} else if first := fileName.FindStringSubmatch(block[2]); first != nil {
			files[first[1]] = block[2][len(first[0]):]
		}
	}
	return files, commands
}

// readFile reads a file of the repository.
func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeFile(t *testing.T, folder, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// shell returns a command that runs a script. It is killed with all its children when the test ends, or takes too long.
func shell(t *testing.T, folder, script string) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	command := exec.CommandContext(ctx, "bash", "-ec", script)
	command.Dir, command.Stderr, command.SysProcAttr = folder, t.Output(), &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGKILL) }
	return command
}
