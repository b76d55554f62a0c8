package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// writeJSON writes a result as one line.
func writeJSON(out io.Writer, result any) {
	line, err := json.Marshal(result)
	if err != nil {
		panic(err) // all results can be encoded
	}
	fmt.Fprintf(out, "%s\n", line)
}

// A result is a command's output. With --json it is encoded, and the comments of its fields appear in docs/cli.md.
type result interface{ writeText(out io.Writer) }

// show writes a result as JSON or text.
func show(out io.Writer, asJSON bool, r result) {
	if asJSON {
		writeJSON(out, r)
	} else {
		r.writeText(out)
	}
}

// showAndFlush writes a result and flushes the output.
func showAndFlush(out *bufio.Writer, asJSON bool, r result) error {
	show(out, asJSON, r)
	return flush(out)
}

// print writes a result to standard output.
func (s streams) print(asJSON bool, r result) error {
	return showAndFlush(bufio.NewWriter(s.out), asJSON, r)
}

// An outputError means that a result could not be written. Apart from an [exitError], commands return no other error.
type outputError struct{ error }

// flush flushes a command's output.
func flush(out *bufio.Writer) error {
	if err := out.Flush(); err != nil && !errors.Is(err, syscall.EPIPE) { // a closed pipe is not an error
		return &outputError{err}
	}
	return nil
}

// plural formats a number with a noun, such as "1 key" or "2 keys".
func plural(number uint64, thing string) string {
	if number == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", number, thing)
}

// fail prints an error and returns the exit code.
func (s streams) fail(code exitError, err error) error {
	fmt.Fprintf(s.err, "driftless: %v\n", err)
	return code
}

// isTerminal reports whether a file is a terminal.
func isTerminal(file *os.File) bool {
	info, err := file.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(info, null)
}
