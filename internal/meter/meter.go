// Package meter says how far a job has come. Package progress draws that, and is apart so that programs which embed a
// server depend on no library for terminals.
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

// Bytes returns a step such as "3 of 120 MiB sent". A total that has been passed was an estimate, and is left out.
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
