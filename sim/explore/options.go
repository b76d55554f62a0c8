package explore

import (
	"errors"
	"fmt"
	"time"
)

// A Strategy is an order in which states are visited.
type Strategy string

// The strategies. All but BreadthFirst are random walks, which find deep bugs
// where breadth first runs out of memory, and never end by themselves.
const (
	// BreadthFirst visits every state and finds shortest paths.
	BreadthFirst Strategy = "bfs"
	// Random takes any step with equal chance.
	Random Strategy = "random"
	// Swarm gives each walk its own random part of the budgets and its own
	// weights for kinds of steps, servers and links.
	Swarm Strategy = "swarm"
	// Priorities gives links and timers random priorities and changes them at
	// few random places (probabilistic concurrency testing).
	Priorities Strategy = "pct"
	// Coverage starts walks from states that were new when only roles, terms
	// and logs are looked at.
	Coverage Strategy = "coverage"
)

// Options limit an exploration. Most fields are budgets, which say how often an event may happen in one history of the
// whole cluster, not per server.
type Options struct {
	Nodes      int // servers, all of them voters: 2 to 5
	Elections  int // election timers that fire
	Proposals  int // commands taken to a leader
	Heartbeats int // heartbeat timers that fire
	Crashes    int // crashes, each followed by a restart
	Slow       int // steps after which a server's writes are not durable at once
	Drops      int // messages lost
	Duplicates int // messages delivered twice, the second time at any time
	Reorders   int // messages that others of their link overtake
	Changes    int // configuration changes
	Snapshots  int // snapshots taken

	// Symmetry treats states as equal if they differ only in server IDs. It requires
	// [Options.Symmetric].
	Symmetry bool

	Strategy Strategy // by default BreadthFirst
	Seed     uint64   // of random walks
	StepsMax int      // in one random walk
	Walks    uint64   // how many random walks; 0: until the time is up

	Time   time.Duration // the most to spend; 0: no limit
	Memory uint64        // the most to use, in bytes; 0: no limit

	// NoStallTimeout runs the core without the setting StallTimeout, which servers and boards have. A candidate then
	// gives up its election when its timer fires, as it does in older recordings.
	NoStallTimeout bool

	// Hints is the budget of hints to a follower that its leader is gone, whether or not that is true.
	Hints int
}

const (
	nodesMax  = 5
	logMax    = 24 // entries in a log
	termsMax  = 20 // terms whose leader a state can record
	budgetMax = 60
	hintsMax  = 15 // budgetUse has four bits left for them
)

// check validates the options.
func (o *Options) check() error {
	for _, b := range o.budgets() {
		if *b.limit < 0 || *b.limit > budgetMax {
			return fmt.Errorf("%s is %d, but must be from 0 to %d", b.name, *b.limit, budgetMax)
		}
	}
	switch entries := o.Elections + o.Heartbeats + o.Proposals + 2*o.Changes; {
	case o.Nodes < 2 || o.Nodes > nodesMax:
		return fmt.Errorf("nodes is %d, but must be from 2 to %d", o.Nodes, nodesMax)
	case o.Elections+o.Heartbeats > termsMax:
		return fmt.Errorf("elections and heartbeats are %d together, but may be %d: a term can come of each", o.Elections+o.Heartbeats, termsMax)
	case o.Hints > hintsMax:
		return fmt.Errorf("hints is %d, but must be from 0 to %d", o.Hints, hintsMax)
	case o.Hints > 0 && (o.Elections+o.Heartbeats+o.Hints > termsMax || entries+o.Hints > logMax):
		return fmt.Errorf("hints is %d, which with the other budgets allows over %d terms or %d entries", o.Hints, termsMax, logMax)
	case o.Hints > 0 && o.Symmetry:
		return errors.New("symmetry cannot be used with hints: followers take turns in the order of their IDs")
	case o.StepsMax < 0:
		return fmt.Errorf("the steps of a walk are %d, but can't be negative", o.StepsMax)
	case entries > logMax:
		return fmt.Errorf("elections, heartbeats, proposals and twice the changes are %d together, but a log holds %d entries", entries, logMax)
	}
	if o.Symmetry && !o.Symmetric() {
		return errors.New("symmetry cannot be used with changes, or with slow disks and heartbeats together: among equal servers, leadership goes to the one in the lowest slot")
	}
	switch o.Strategy {
	case BreadthFirst, Random, Swarm, Priorities, Coverage:
		return nil
	}
	return fmt.Errorf("strategy %q is unknown: choose bfs, random, swarm, pct or coverage", o.Strategy)
}

// Symmetric reports whether, within the budgets, no server's behaviour depends on server IDs,
// as Symmetry requires. The core's only such choices are the turns after a hint, and the transfer target of a leader
// that has a stalled disk or has removed itself.
func (o *Options) Symmetric() bool {
	return o.Changes == 0 && o.Hints == 0 && (o.Slow == 0 || o.Heartbeats == 0)
}

// A resource is a kind of event that has a budget.
type resource uint8

const (
	elections resource = iota
	proposals
	heartbeats
	crashes
	slow
	drops
	duplicates
	reorders
	changes
	snapshots
	hints
	resources
)

type budget struct {
	name  string
	limit *int
}

// budgets are the budgets by resource.
func (o *Options) budgets() [resources]budget {
	return [resources]budget{
		elections:  {"elections", &o.Elections},
		proposals:  {"proposals", &o.Proposals},
		heartbeats: {"heartbeats", &o.Heartbeats},
		crashes:    {"crashes", &o.Crashes},
		slow:       {"slow", &o.Slow},
		drops:      {"drops", &o.Drops},
		duplicates: {"duplicates", &o.Duplicates},
		reorders:   {"reorders", &o.Reorders},
		changes:    {"changes", &o.Changes},
		snapshots:  {"snapshots", &o.Snapshots},
		hints:      {"hints", &o.Hints},
	}
}

// budgetsOf are the sizes of the budgets.
func budgetsOf(o *Options) (most [resources]int) {
	for r, b := range o.budgets() {
		most[r] = *b.limit
	}
	return most
}

// budgetUse counts the use of each budget, in six bits each.
type budgetUse uint64

func (b budgetUse) of(r resource) int         { return int(b >> (6 * r) & 63) }
func (b budgetUse) plus(r resource) budgetUse { return b + 1<<(6*r) }
