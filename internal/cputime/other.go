//go:build !unix

package cputime

import (
	"runtime"
	"time"
)

var started = time.Now()

// Used is an upper bound of the processor time this process has used: all of every
// processor.
func Used() time.Duration {
	return time.Since(started) * time.Duration(runtime.GOMAXPROCS(0))
}
