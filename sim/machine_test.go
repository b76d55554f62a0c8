package sim

import (
	"context"
	"fmt"
	"os"
	"testing"
)

// hashVariable is the environment variable that passes the expected hash to the test on another platform.
const hashVariable = "DRIFTLESS_SIM_HASH"

// The seeds from comparedFirst to comparedLast must have the same hash on every platform.
const comparedFirst, comparedLast = 1, 60

// comparedHash runs the compared seeds on this platform, and describes their hash and counts.
func comparedHash(t *testing.T) string {
	t.Helper()
	sum := Sweep(context.Background(), comparedFirst, comparedLast, func(seed uint64) Options {
		return OptionsFromSeed(seed, 0)
	}, nil)
	if sum.First != nil {
		t.Fatalf("seed %d breaks %s: %s", sum.First.Seed, sum.First.Failure.Rule, sum.First.Failure.What)
	}
	return fmt.Sprintf("%016x after %d messages, %d events and %d scans", sum.Hash, sum.Messages, sum.Events, sum.Scans)
}

func TestThisPlatformProducesTheExpectedHash(t *testing.T) {
	want := os.Getenv(hashVariable)
	if want == "" {
		t.Skip("no hash to compare with: TestWebAssemblyProducesTheSameHash runs this test in WebAssembly")
	}
	if found := comparedHash(t); found != want {
		t.Errorf("seeds %d to %d produce %s here, but %s on the other platform", comparedFirst, comparedLast, found, want)
	}
}
