package simulate

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/sim"
)

// curvePoints is how many points a curve has.
const curvePoints = 60

// A coverageCurve is the number of abstract states that a long sweep has found, over time.
type coverageCurve struct {
	coverage sim.StateCoverage
	start    time.Time
	every    time.Duration
	points   []curvePoint
}

// A curvePoint is one sample of a curve.
type curvePoint struct {
	Seconds float64 `json:"seconds"` // since the sweep began
	Seeds   uint64  `json:"seeds"`   // seeds run by then
	States  int     `json:"states"`  // abstract states found by then
}

func newCurve(length time.Duration) *coverageCurve {
	return &coverageCurve{start: time.Now(), every: length / curvePoints}
}

// add records the result of a seed.
func (c *coverageCurve) add(r *sim.Result, seeds uint64) {
	c.coverage.Add(r)
	if passed := time.Since(c.start); passed >= c.every*time.Duration(len(c.points)+1) {
		c.mark(passed, seeds)
	}
}

// mark adds a point.
func (c *coverageCurve) mark(passed time.Duration, seeds uint64) {
	c.points = append(c.points, curvePoint{Seconds: passed.Seconds(), Seeds: seeds, States: c.coverage.States()})
}

// WriteText draws the number of new states in each interval. Once that stays near zero, a longer run finds little.
func (c *coverageCurve) WriteText(out io.Writer) {
	const bars = "▁▂▃▄▅▆▇█"
	added := make([]int, 0, len(c.points))
	most, before := 1, 0
	for _, p := range c.points {
		added = append(added, p.States-before)
		most, before = max(most, p.States-before), p.States
	}
	var line strings.Builder
	for _, count := range added {
		line.WriteRune([]rune(bars)[min(count*8/most, 7)])
	}
	limit := ""
	if c.coverage.Full() {
		limit = " (as many as are kept)"
	}
	fmt.Fprintf(out, "  %s%s; new ones over time, %v a character:\n  %s\n\n",
		wording.Plural(before, "abstract state"), limit, c.every, line.String())
}
