// Package meter describes the progress of a job. Package progress draws it, and is separate so that applications which
// embed a server do not depend on a terminal library.
package meter

import (
	"fmt"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/wording"
)

// A Step says what a command is doing, and how far it is.
type Step struct {
	Text        string // for people, with any numbers
	Done, Total uint64 // a total of 0 is unknown
}

// Bytes returns a step such as "3 of 120 MiB sent". The total is left out if it is 0, or if done exceeds it, which
// shows that it was only an estimate.
func Bytes(done, total uint64, verb string) Step {
	if total == 0 || done > total {
		return Step{Text: fmt.Sprintf("%d MiB %s", done>>20, verb)}
	}
	return Step{Text: fmt.Sprintf("%d of %d MiB %s", done>>20, total>>20, verb), Done: done, Total: total}
}

// Keys returns a step such as "3 of 120 keys stored". Its total is treated like that of [Bytes].
func Keys(done, total uint64, verb string) Step {
	if total == 0 || done > total {
		return Step{Text: wording.Plural(done, "key") + " " + verb}
	}
	return Step{Text: fmt.Sprintf("%d of %s %s", done, wording.Plural(total, "key"), verb), Done: done, Total: total}
}

// A Counter counts the bytes that are written to it, for another goroutine to read.
type Counter struct{ atomic.Uint64 }

// Write implements [io.Writer].
func (c *Counter) Write(piece []byte) (int, error) {
	c.Add(uint64(len(piece)))
	return len(piece), nil
}
