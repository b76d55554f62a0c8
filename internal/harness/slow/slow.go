// Package slow keeps go test ./... quick. A test that builds a program, waits for seconds of real time or computes for
// seconds begins with
//
//	slow.Test(t)
//
// and then runs only with go test -tags=slow. A whole file of such tests can have the constraint "slow" instead.
//
// Use this package in the test function itself, and not in a helper: that is where .ci/slow looks for it.
package slow

import (
	"os"
	"testing"

	"github.com/driftless-raft/driftless/internal/seedrange"
)

// Test skips a test unless the build tag slow is set.
func Test(t *testing.T) {
	t.Helper()
	if !enabled {
		t.Skip("it is slow: go test -tags=slow")
	}
}

// Pick returns full if the build tag slow is set, and otherwise quick. It is for a test that is still worth running
// with fewer seeds or cases. With -short it returns quick too, because CI sets that flag under the race detector and in
// an emulator, where a simulated hour takes many minutes.
func Pick[T any](quick, full T) T {
	if enabled && !testing.Short() {
		return full
	}
	return quick
}

// Seeds limits simtest.Run to a range of seeds such as "1-20", unless the build tag slow is set or the environment
// names seeds. It sets a variable of the environment, so the test cannot be parallel.
func Seeds(t *testing.T, quick string) {
	t.Helper()
	if !enabled && os.Getenv(seedrange.Variable) == "" {
		t.Setenv(seedrange.Variable, quick)
	}
}
