package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/driftless-raft/driftless/internal/operator"
)

// WriteJSON writes a result as one line.
func WriteJSON(out io.Writer, result any) {
	line, err := json.Marshal(result)
	if err != nil {
		panic(err) // all results can be encoded
	}
	fmt.Fprintf(out, "%s\n", line)
}

// A Result is a command's output. With --json it is encoded, and the comments of its fields appear in docs/reference/commands.md.
type Result interface{ WriteText(out io.Writer) }

// Show writes a result as JSON or text.
func Show(out io.Writer, asJSON bool, r Result) {
	if asJSON {
		WriteJSON(out, r)
	} else {
		r.WriteText(out)
	}
}

// ShowAndFlush writes a result and flushes the output.
func ShowAndFlush(out *bufio.Writer, asJSON bool, r Result) error {
	Show(out, asJSON, r)
	return Flush(out)
}

// Flush flushes a command's output.
func Flush(out *bufio.Writer) error {
	if err := out.Flush(); err != nil && !errors.Is(err, syscall.EPIPE) { // a closed pipe is not an error
		return operator.OutputFailed(err)
	}
	return nil
}

// IsTerminal reports whether a file is a terminal.
func IsTerminal(file *os.File) bool {
	info, err := file.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(info, null)
}

// Print writes a result to standard output.
func (s Streams) Print(asJSON bool, r Result) error {
	return ShowAndFlush(bufio.NewWriter(s.Out), asJSON, r)
}

// Fail prints an error and returns the exit code.
func (s Streams) Fail(code ExitError, err error) error {
	fmt.Fprintf(s.Err, "driftless: %v\n", err)
	return code
}
