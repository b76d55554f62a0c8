package simtest

import "fmt"

// shownMax is the number of bytes that a message shows of each state, from the first byte that differs.
const shownMax = 24

// quoteBytes quotes bytes for a message, shortening long ones.
func quoteBytes(b []byte) string {
	if len(b) > 2*shownMax {
		return fmt.Sprintf("%q and %d bytes more", b[:2*shownMax], len(b)-2*shownMax)
	}
	return fmt.Sprintf("%q", b)
}

// difference describes where two states first differ.
func difference(a, b []byte) string {
	at := 0
	for at < len(a) && at < len(b) && a[at] == b[at] {
		at++
	}
	part := func(b []byte) []byte { return b[at:min(at+shownMax, len(b))] }
	if len(a) != len(b) {
		return fmt.Sprintf("%d bytes and %d, of which the first that differ, at %d, are %q and %q", len(a), len(b), at, part(a), part(b))
	}
	return fmt.Sprintf("of %d bytes the first that differ, at %d, are %q and %q", len(a), at, part(a), part(b))
}

// quoteCommand quotes enough of a command to recognize a statement.
func quoteCommand(command []byte) string { return fmt.Sprintf("%.200q", command) }
