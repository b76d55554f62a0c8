//go:build !unix

package platform

import (
	"runtime"
	"time"
)

var started = time.Now()

// CPUTime is an upper bound of the processor time this process has used: all of every
// processor.
func CPUTime() time.Duration {
	return time.Since(started) * time.Duration(runtime.GOMAXPROCS(0))
}
