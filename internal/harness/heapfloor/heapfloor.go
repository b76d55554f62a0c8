// Package heapfloor speeds up tests that allocate much and keep little. With such a heap, Go collects garbage after every
// few megabytes, and returns the pages to the system only to fetch them again.
package heapfloor

// ballast counts as part of the live heap. It is never touched, so it takes no real memory.
var ballast []byte

// Raise lets the heap grow by at least 32 MiB between two collections.
func Raise() {
	if ballast == nil {
		ballast = make([]byte, 32<<20)
	}
}
