package viewer_test

import (
	"fmt"
	"os"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/internal/viewer"
	"github.com/driftless-raft/driftless/sim"
)

// Whatever happens in a simulated run is recorded in a page that any browser shows.
func Example() {
	options := sim.OptionsFromSeed(7, 3)
	report := viewer.Report{Title: "Seed 7"}
	recording := report.Record("", trace.Heading{
		Title: "All that happens", Servers: int(options.Nodes + options.Spares),
	})
	sim.Trace(7, options, recording.Add)

	page, err := os.CreateTemp("", "report-*.html")
	if err != nil {
		panic(err)
	}
	defer os.Remove(page.Name())
	defer page.Close()
	fmt.Println(report.Write(page))
	// Output: <nil>
}
