package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/driftless-raft/driftless/trace"
)

// checkOverwrite returns an error if a flag names a file that holds something else than an earlier output, such as a
// recording or a backup. Other obstacles are reported when the file is written.
func checkOverwrite(flag, name string, isOutput func(head []byte) bool) error {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() == 0 || strings.HasPrefix(name, "/dev/fd/") || strings.HasPrefix(name, "/dev/std") {
		return nil //nolint:nilerr // there is nothing to lose
	}
	var head []byte
	if file, err := os.Open(name); err == nil {
		head, _ = io.ReadAll(io.LimitReader(file, 64<<10)) // what can't be read is not recognized
		_ = file.Close()
	}
	if !isOutput(head) {
		return fmt.Errorf("%s would overwrite %s, which is not an earlier output of it: name another file, or delete this one", flag, name)
	}
	return nil
}

// isTrace reports whether a file begins like a trace.
func isTrace(head []byte) bool {
	heading, _ := trace.ReadLines(bytes.NewReader(head), func(*trace.Event) bool { return false }) // its events may be cut
	return heading.Core != ""
}

func isWebPage(head []byte) bool { return bytes.HasPrefix(head, []byte("<!doctype html>")) }
