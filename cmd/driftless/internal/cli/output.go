package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"unicode/utf16"

	"golang.org/x/term"

	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// WriteJSON writes a result as one line of JSON. It escapes the control characters that a terminal would interpret.
func WriteJSON(out io.Writer, result any) { writeJSON(out, result, isControl) }

// WriteASCIIJSON is like WriteJSON, but escapes all non-ASCII characters, so that the output survives a shell that
// converts it with a code page, as Windows PowerShell does.
func WriteASCIIJSON(out io.Writer, result any) {
	writeJSON(out, result, func(r rune) bool { return r > '~' })
}

func writeJSON(out io.Writer, result any, needsEscape func(rune) bool) {
	encoded, err := json.Marshal(result)
	if err != nil {
		panic(err) // all results can be encoded
	}
	line := escape(encoded, needsEscape, func(to []byte, character string) []byte {
		for _, unit := range utf16.Encode([]rune(character)) {
			to = fmt.Appendf(to, `\u%04x`, unit)
		}
		return to
	})
	fmt.Fprintf(out, "%s\n", line)
}

// A Result is a command's output. With --json it is encoded, and the comments of its fields appear in cmd/driftless/JSON.md.
type Result interface{ WriteText(out io.Writer) }

// Show writes a result as JSON or text.
func Show(out io.Writer, asJSON bool, r Result) {
	if asJSON {
		WriteJSON(out, r)
	} else {
		r.WriteText(AsText(out))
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
func IsTerminal(file *os.File) bool { return term.IsTerminal(int(file.Fd())) }

// IsInteractive reports whether a person seems to run the command: none of its streams is redirected.
func (s Streams) IsInteractive() bool {
	in, _ := s.In.(*os.File)
	return IsTerminal(in) && s.WritesToTerminal() && IsTerminal(s.ErrFile())
}

// WritesToTerminal reports whether standard output is a terminal, which would obey the control characters in raw data.
func (s Streams) WritesToTerminal() bool { return IsTerminal(s.OutFile()) }

// WritesToFile reports whether standard output is a regular file, so that neither it nor a pager uses the terminal.
func (s Streams) WritesToFile() bool { return isRegular(s.OutFile()) }

func isRegular(file *os.File) bool {
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular()
}

// Print writes a result to standard output.
func (s Streams) Print(asJSON bool, r Result) error {
	defer s.display.Hide()()
	return ShowAndFlush(bufio.NewWriter(s.Out), asJSON, r)
}

// Fail prints an error and returns the exit code.
func (s Streams) Fail(code ExitError, err error) error {
	fmt.Fprintf(s.Err, "driftless: %v\n", err)
	return code
}
