// Package virtualtime runs tests in the virtual time of package synctest, also under the race detector. Its [Limit]
// tests a promised duration from both sides.
package virtualtime

import (
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Test is [synctest.Test] with a line of output, by which .ci/tests knows that it must not retry a failure. A busy
// machine cannot make such a test miss a deadline, so one that fails only now and then has found a race.
func Test(t *testing.T, test func(*testing.T)) {
	t.Helper()
	fmt.Fprintln(t.Output(), "this test runs in virtual time")
	if RaceDetector {
		restore := useOneProcessor()
		defer restore()
	}
	synctest.Test(t, test) //nolint:forbidigo // every other test comes through here
}

// processors is shared by the tests that run in parallel.
var processors struct {
	sync.Mutex
	bubbles int
	usual   int
}

// useOneProcessor limits the program to one processor until the last bubble has ended. The race detector crashes if two
// processors fire timers of one bubble at once (go.dev/issue/78156). It finds races with one processor too, because it
// looks for missing synchronization and not for simultaneous access.
func useOneProcessor() (restore func()) {
	processors.Lock()
	defer processors.Unlock()
	if processors.bubbles == 0 {
		processors.usual = runtime.GOMAXPROCS(1)
	}
	processors.bubbles++
	return func() {
		processors.Lock()
		defer processors.Unlock()
		processors.bubbles--
		if processors.bubbles == 0 {
			runtime.GOMAXPROCS(processors.usual)
		}
	}
}
