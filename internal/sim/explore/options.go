package explore

import (
	"errors"
	"fmt"
	"time"
)

// A Strategy is an order in which states are visited.
type Strategy string

// All strategies but BreadthFirst are random walks, which can find bugs that lie too deep for a breadth-first search to
// reach within its memory. The explorer starts new walks until it finds a violation, has taken Options.Walks walks, or
// reaches the limit on time or memory.
const (
	// BreadthFirst visits every state that is reachable within the budgets, and finds a shortest path to a violation.
	BreadthFirst Strategy = "bfs"
	// Random chooses among the enabled steps with equal probability.
	Random Strategy = "random"
	// Swarm gives each walk a random share of the budgets, and random weights for the kinds of steps, the servers and
	// the links (swarm testing).
	Swarm Strategy = "swarm"
	// Priorities gives links and timers random priorities, and changes the priorities at a few random points of each
	// walk (probabilistic concurrency testing).
	Priorities Strategy = "pct"
	// Coverage is coverage-guided: it starts walks from states in which an earlier walk saw a new combination of roles,
	// terms and log lengths.
	Coverage Strategy = "coverage"
)

// Options limit an exploration. Most fields are budgets, which say how often an event may happen in one history of the
// whole cluster, not per server.
type Options struct {
	Nodes      int // the number of servers, from 2 to 5; all begin as voters
	Elections  int // election timers that fire
	Proposals  int // commands proposed to a leader
	Heartbeats int // heartbeat timers that fire
	Crashes    int // crashes, each followed by a restart
	Slow       int // times that a disk becomes slow: its writes then stay pending until separate steps complete them
	Drops      int // messages lost
	Duplicates int // messages that are duplicated; the copy may arrive at any time
	Reorders   int // messages that are delayed, so that later messages can overtake them
	Changes    int // configuration changes requested of a leader
	Snapshots  int // snapshots taken

	// Symmetry treats states as equal if they differ only in server IDs, which leaves fewer states to visit. It may be
	// set only if [Options.Symmetric] returns true.
	Symmetry bool

	Strategy Strategy // by default BreadthFirst
	Seed     uint64   // the seed of the random walks
	StepsMax int      // the most steps in a random walk; with 0, a walk takes no step
	Walks    uint64   // the number of random walks; 0 means no limit

	Time   time.Duration // the time limit; 0 means no limit
	Memory uint64        // the memory limit in bytes, of which the tables may fill three quarters; 0 means no limit

	// NoStallTimeout sets [raft.Settings.StallTimeout] to 0, which turns off the core's rules for slow disks. For
	// example, a candidate whose election times out then stops counting late votes when it begins its next pre-vote.
	NoStallTimeout bool

	// Hints is how often a follower may be told that its leader is gone, whether or not that is true. See
	// [raft.Driver.PeerLost].
	Hints int
}

const (
	nodesMax  = 5
	logMax    = 24 // the most entries that a log can hold
	termsMax  = 20 // a state records each term's leader in three bits of a 64-bit word
	budgetMax = 60
	hintsMax  = 15 // hints are counted in the top four bits of a budgetUse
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
		return fmt.Errorf("elections and heartbeats are %d together, but may be %d: a term can come of each",
			o.Elections+o.Heartbeats, termsMax)
	case o.Hints > hintsMax:
		return fmt.Errorf("hints is %d, but must be from 0 to %d", o.Hints, hintsMax)
	case o.Hints > 0 && (o.Elections+o.Heartbeats+o.Hints > termsMax || entries+o.Hints > logMax):
		return fmt.Errorf("hints is %d, which with the other budgets allows over %d terms or %d entries", o.Hints, termsMax, logMax)
	case o.Hints > 0 && o.Symmetry:
		return errors.New("symmetry cannot be used with hints: followers take turns in the order of their IDs")
	case o.StepsMax < 0:
		return fmt.Errorf("the steps of a walk are %d, but can't be negative", o.StepsMax)
	case entries > logMax:
		return fmt.Errorf("elections, heartbeats, proposals and twice the changes are %d together, but a log holds %d entries",
			entries, logMax)
	}
	if o.Symmetry && !o.Symmetric() {
		return errors.New("symmetry cannot be used with changes, or with slow disks and heartbeats together: " +
			"among equal servers, leadership goes to the one in the lowest slot")
	}
	switch o.Strategy {
	case BreadthFirst, Random, Swarm, Priorities, Coverage:
		return nil
	}
	return fmt.Errorf("strategy %q is unknown: choose bfs, random, swarm, pct or coverage", o.Strategy)
}

// Symmetric reports whether the budgets allow Symmetry, which requires that no server's behaviour depends on server
// IDs. Hints rule out Symmetry, because followers then campaign in the order of their IDs. So do configuration changes,
// and slow disks together with heartbeats, because a leader that hands over its leadership chooses the lowest slot
// among equally good successors.
func (o *Options) Symmetric() bool {
	return o.Changes == 0 && o.Hints == 0 && (o.Slow == 0 || o.Heartbeats == 0)
}

// A resource is a kind of event that has a budget.
type resource uint8

const (
	// The order of the resources determines their positions in a budgetUse.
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
	resources // the number of resources
)

// A budget points to the field of Options that limits a resource.
type budget struct {
	name  string
	limit *int
}

// budgets returns the budget of each resource.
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

// budgetsOf returns how many events of each kind the options allow.
func budgetsOf(o *Options) (most [resources]int) {
	for r, b := range o.budgets() {
		most[r] = *b.limit
	}
	return most
}

// A budgetUse counts how much of each budget a history has used. The counters are packed into one word, because they
// are part of every stored state. Each counter has six bits, except that the last counter, for hints, has four.
type budgetUse uint64

func (b budgetUse) of(r resource) int         { return int(b >> (6 * r) & 63) }
func (b budgetUse) plus(r resource) budgetUse { return b + 1<<(6*r) }
