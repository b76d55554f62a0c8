package explore

import (
	"cmp"
	"context"
	"strings"
	"time"
)

// A Violation describes an invariant that does not hold, and the steps that lead to the violating state.
type Violation struct {
	Rule string // the name of the invariant
	What string // a description of the violation
	// Path describes the steps that lead to the violation. With BreadthFirst it is a shortest path.
	Path []string
}

// A Result summarizes an exploration.
type Result struct {
	Distinct  uint64 // how many different states of the cluster were visited
	Generated uint64 // how many transitions were taken, whether they led to new or to known states
	Depth     int    // the number of steps to the farthest state visited, or in the longest random walk
	Walks     uint64 // how many random walks were made
	Servers   uint64 // how many different states of a single server were seen
	Bytes     uint64 // the peak size of the explorer's tables, in bytes
	// Limit says why the exploration ended early: "time", "memory" or "interrupted". It is empty if no limit was
	// reached.
	Limit     string
	Violation *Violation // the first violation found, or nil
}

// Progress is called periodically with the counts so far.
type Progress func(distinct, generated uint64, depth int)

// Run explores until it has visited all states or taken all walks, an invariant is violated, a limit is reached or the
// context ends. It returns an error if the options are invalid. A violation is not an error, but is reported in the
// result. The progress function may be nil.
func Run(ctx context.Context, options *Options, progress Progress) (*Result, error) {
	chosen := *options
	o := &chosen
	o.Strategy = cmp.Or(o.Strategy, BreadthFirst)
	if err := o.check(); err != nil {
		return nil, err
	}
	space, first, err := newStateSpace(o)
	if err != nil {
		return nil, err
	}
	if progress == nil {
		progress = func(uint64, uint64, int) {}
	}
	l := &limits{ctx: ctx, options: o, start: time.Now(), progress: progress}
	if o.Strategy == BreadthFirst {
		return newSearch(space, l).run(first), nil
	}
	return newWalker(space, l, first).run(), nil
}

// limits decides when an exploration must end because it has run out of time or memory, or its context has ended.
type limits struct {
	ctx      context.Context
	options  *Options
	start    time.Time
	progress Progress
}

// limitReached reports progress, and returns the name of the limit that has been reached, or "".
func (l *limits) limitReached(r *Result, bytes uint64) string {
	r.Bytes = max(r.Bytes, bytes)
	l.progress(r.Distinct, r.Generated, r.Depth)
	switch {
	case l.ctx.Err() != nil:
		return "interrupted"
	case l.options.Time > 0 && time.Since(l.start) >= l.options.Time:
		return "time"
	case l.options.Memory > 0 && bytes >= l.options.Memory/4*3: // a quarter is kept free for the growth of the tables
		return "memory"
	}
	return ""
}

// violation converts a failure text of the form "invariant: description" to a Violation.
func violation(failure string, path []string) *Violation {
	rule, what, _ := strings.Cut(failure, ": ")
	return &Violation{Rule: rule, What: what, Path: path}
}
