package explain_test

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/driftless-raft/driftless/internal/sim/explain"
)

// This example runs ten seeds, and writes an HTML page about the first seed that violates an invariant. Because no seed
// does, the page describes seed 1.
func Example() {
	report := explain.Report{Shrink: 10 * time.Second}
	report.Seeds(context.Background(), 1, 10)
	page, err := os.CreateTemp("", "report-*.html")
	if err != nil {
		panic(err)
	}
	defer os.Remove(page.Name())
	defer page.Close()
	if err := report.Write(page); err != nil {
		panic(err)
	}
	fmt.Printf("seed %d, broken rule %q\n", report.Seed, report.Rule)
	// Output: seed 1, broken rule ""
}
