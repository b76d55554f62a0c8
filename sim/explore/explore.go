package explore

import (
	"cmp"
	"context"
	"strings"
	"time"
)

// A Violation describes an invariant that does not hold, and the steps that lead to the violating state.
type Violation struct {
	Rule string
	What string // a description of the violation
	// Path describes the steps that lead there. With BreadthFirst it is a shortest path.
	Path []string
}

// A Result summarizes an exploration.
type Result struct {
	Distinct  uint64 // states of the cluster
	Generated uint64 // transitions, to new or known states
	Depth     int    // steps from the first state to the farthest
	Walks     uint64 // random walks made
	Servers   uint64 // states of single servers
	Bytes     uint64 // peak memory use
	// Limit is what ended the exploration before all was seen: "time", "memory"
	// or "interrupted"; empty if nothing did.
	Limit     string
	Violation *Violation // the first one, or nil
}

// Progress is called periodically with the counts so far.
type Progress func(distinct, generated uint64, depth int)

// Run explores until all states are visited, a rule is violated, a limit is reached or
// the context ends. It fails if the options are invalid.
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

// limits ends an exploration that runs out of time or memory.
type limits struct {
	ctx      context.Context
	options  *Options
	start    time.Time
	progress Progress
}

// limitReached returns the limit that is reached, if one is.
func (l *limits) limitReached(r *Result, bytes uint64) string {
	r.Bytes = max(r.Bytes, bytes)
	l.progress(r.Distinct, r.Generated, r.Depth)
	switch {
	case l.ctx.Err() != nil:
		return "interrupted"
	case l.options.Time > 0 && time.Since(l.start) >= l.options.Time:
		return "time"
	case l.options.Memory > 0 && bytes >= l.options.Memory/4*3: // the largest table takes half as much again to grow
		return "memory"
	}
	return ""
}

// violation parses a failure, which starts with the rule's name.
func violation(failure string, path []string) *Violation {
	rule, what, _ := strings.Cut(failure, ": ")
	return &Violation{Rule: rule, What: what, Path: path}
}
