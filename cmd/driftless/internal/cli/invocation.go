package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/driftless-raft/driftless/internal/version"
)

// Invocation returns the command by which the user can run this program.
func Invocation() string {
	program, err := os.Executable()
	if err == nil && strings.Contains(filepath.ToSlash(program), "/go-build") {
		return "go run ./cmd/driftless"
	}
	if found, err := exec.LookPath("driftless"); err == nil && found == program {
		return "driftless"
	}
	return os.Args[0]
}

// ShellQuote quotes a path for a shell, if necessary.
func ShellQuote(path string) string {
	if runtime.GOOS == "windows" { // cmd.exe knows no single quotes.
		if strings.ContainsAny(path, " &()^") {
			return `"` + path + `"`
		}
		return path
	}
	if strings.ContainsAny(path, " '\"$&()*;<>?[]\\`{|}~") {
		return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
	}
	return path
}

// Version returns the version of this program.
func Version() string { return version.Own().Version }
