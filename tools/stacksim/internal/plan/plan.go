// Package plan describes a run as data: the cluster, its load and its faults.
//
// Invariants:
//
//   - A plan and a build decide a run completely.
//   - Any subset of a plan's faults is a valid plan, because each fault includes its own repair. That is how a failure
//     is shrunk.
package plan

import (
	"fmt"
	"slices"
	"time"
)

// A Plan is all that decides a run.
type Plan struct {
	Seed uint64
	// Schedule chooses among the runs with the same faults. They differ in requests, delays and the order of
	// goroutines.
	Schedule uint64
	Cluster  Cluster
	Entry    Entry
	// OwnAddresses matters only behind a balancer or a tunnel.
	OwnAddresses Reach
	Load         Load
	Timing       Timing
	Faults       []Fault
	// Limits are the product's that differ from the usual ones, by name.
	Limits map[string]int
	// Lacks are the parts that were taken out of the seed's plan.
	Lacks []Part
	// Diagnose has the servers' recordings explained in the end, and that compared with the faults.
	Diagnose bool
}

// An Entry is how applications are told where the cluster is.
type Entry string

// The entries.
const (
	AllAddresses  Entry = "all addresses"
	SomeAddresses Entry = "some addresses"
	Names         Entry = "names"      // one for each server, which follows it when it moves
	Balancer      Entry = "a balancer" // one address, which leads to any server that is ready

	// Only an [Application] takes these entries.
	Tunnel               Entry = "a tunnel" // one address, which always leads to the same member
	StickyBalancer       Entry = "a sticky balancer"
	StreamBalancer       Entry = "a balancer of streams"
	StickyStreamBalancer Entry = "a sticky balancer of streams"
)

// IsBalancer reports whether the entry leads to any server that is ready.
func (e Entry) IsBalancer() bool { return e == Balancer || e == StickyBalancer || e.SeesStreams() }

// SeesStreams reports whether the entry chooses a server for each gRPC stream, and not for each connection.
func (e Entry) SeesStreams() bool { return e == StreamBalancer || e == StickyStreamBalancer }

// A Reach is where the members' own addresses lead for a Go client that is given a balancer or a tunnel.
type Reach string

// The reaches.
const (
	Reachable Reach = "to the members"
	Refused   Reach = "to closed ports"
	Dropped   Reach = "to a firewall that drops all packets"
	Foreign   Reach = "to another cluster"
)

// A Machine is a kind of state machine.
type Machine string

// The machines.
const (
	Store     Machine = "store"
	Custom    Machine = "custom"    // with only the required methods
	Streaming Machine = "streaming" // a custom one that also freezes, streams and digests its state
	Durable   Machine = "durable"   // one with snapshots of unknown length, and a database
	Typed     Machine = "typed"     // one that package typed makes of a Go value
)

// Copies says which initial members of a custom machine begin with data from before the cluster.
type Copies string

// The ways to give a cluster existing data.
const (
	NoCopies      Copies = ""
	EqualCopies   Copies = "equal copies"
	UnequalCopies Copies = "unequal copies" // They differ too little for the servers to refuse them.
	OneCopy       Copies = "one copy"       // The first member starts alone, and the operator adds the empty servers.
)

// A Cluster is how the servers are configured.
type Cluster struct {
	Servers       int
	Machine       Machine
	AutoJoin      bool // the servers create and join the cluster without an operator
	Invites       bool // a program adds and moves servers with Server.Invite
	TLS           bool
	Access        bool // clients need certificates, and rules limit the tenants among them
	Tracing       bool
	Journal       bool
	Leases        bool
	UnequalLeases bool // each start of a server has them or not
	LogEntries    uint32
	LogBytes      uint32 // 0: the default
	Events        int
	// LongMemory is the ID of a server that keeps far more events than the others, or 0.
	LongMemory uint32
	QuotaBytes int64

	SnapshotEvery uint32
	ExistingData  Copies
	OddCopy       bool // of unequal copies, only that of the first server differs from the others
	VaryingBytes  bool // a custom machine never saves a state as the same bytes twice
	Batching      bool // a custom machine carries out batches of commands at once
	Versioned     bool // a custom machine's transactions need its version 2
	// A machine on disk may be Declared behind a wrapper, have a transaction for each command, or answer beside those.
	Declared, CommitsEach, QueriesBeside bool
	ResponseBytes                        int // of a custom machine; 0: the default
	// Held has a bit for each server that begins with an earlier program. That has version 1 of a versioned machine, or
	// else HeldRelease.
	Held, HeldRelease uint32

	ElectionTimeout time.Duration // 0: the default
	WrongClocks     time.Duration // the most by which a machine's time of day is wrong
}

// A Timing is how long things take without a fault.
type Timing struct {
	Network, Sync time.Duration // at most, apart from outliers
	// At one in DelayOneIn locks and selects, a goroutine is delayed for up to DelayMax. 0: at none.
	DelayOneIn int
	DelayMax   time.Duration
	// FaultsAtOnce: faults begin while the cluster is being created.
	FaultsAtOnce bool
	// With each fault, one in TrapOneIn sites of the product's code is chosen to stall a goroutine. At one in StrikeOneIn
	// first visits of a site, a further fault begins. 0: at none.
	TrapOneIn, StrikeOneIn int
	// FollowUpOneIn says the same of milestones.
	FollowUpOneIn map[Milestone]int
}

// A Target says whom a fault hits. It is resolved when the fault begins.
type Target string

// The targets.
const (
	Leader    Target = "the leader"
	Follower  Target = "a follower"
	Previous  Target = "the server that was hit last"
	First     Target = "the first server"
	Favourite Target = "the server of the sticky balancer of streams"
	Followers Target = "all followers"
	All       Target = "all servers"
	Client    Target = "a client"
)

// A Fault is something that goes wrong for a while, or that an operator does.
type Fault struct {
	Number int // in the seed's whole plan, from 1
	Kind   Kind
	Target Target
	After  time.Duration // the previous fault has begun or, if that one runs alone, ended
	Lasts  time.Duration
	// AwaitsService says that it begins only when the earlier faults have ended, and a write has succeeded.
	AwaitsService bool
	// IsDrill says that the callers are silent meanwhile, which makes it cheap.
	IsDrill bool
	// Hardships are what a fault of that kind, or a fault at the creation of a cluster, consists of.
	Hardships []Hardship
	// Details seeds the choices that are left to the fault, so that they stay the same when other faults are removed.
	Details uint64
}

func (f Fault) String() string {
	if len(f.Hardships) > 0 {
		return fmt.Sprintf("fault %d: %s %v, for %v", f.Number, f.Kind, f.Hardships, f.Lasts)
	}
	return fmt.Sprintf("fault %d: %s, at %s, for %v", f.Number, f.Kind, f.Target, f.Lasts)
}

// Only returns the plan with only the faults of some numbers.
func (p Plan) Only(numbers []int) Plan {
	p.Faults = slices.DeleteFunc(slices.Clone(p.Faults), func(f Fault) bool {
		return !slices.Contains(numbers, f.Number)
	})
	return p
}

// Numbers returns the numbers of the faults.
func (p Plan) Numbers() (numbers []int) {
	for _, f := range p.Faults {
		numbers = append(numbers, f.Number)
	}
	return numbers
}

// Has reports whether the plan has a fault of a kind.
func (p Plan) Has(kind Kind) bool {
	return (kind == Access && p.Cluster.Access) || slices.ContainsFunc(p.Faults, func(f Fault) bool {
		return f.Kind == kind || slices.ContainsFunc(f.Hardships, func(h Hardship) bool { return h.Kind == kind })
	})
}

// KeepsCluster reports whether only one cluster ever answers at the addresses.
func (p Plan) KeepsCluster() bool {
	return !slices.ContainsFunc([]Kind{Restore, Recover, Recreate, Stranger, Neglect}, p.Has)
}

// A Part is something beside the faults that a failure may not need.
type Part string

// Parts are all that [Plan.Without] knows.
var Parts = []Part{"strikes", "stalls", "limits", "crowds", "locks", "watches"}

// Without returns the plan without some parts.
func (p Plan) Without(parts ...Part) Plan {
	for _, part := range parts {
		switch part {
		case "strikes":
			p.Timing.StrikeOneIn, p.Timing.FollowUpOneIn = 0, nil
		case "stalls":
			p.Timing.TrapOneIn, p.Timing.DelayOneIn = 0, 0
		case "limits":
			p.Limits = ampleLimits()
		case "crowds":
			p.Load.Crowd = 0
		case "locks":
			p.Load.Contenders = 0
		case "watches":
			p.Load.Watchers, p.Load.Mirrors = 0, 0
		}
	}
	p.Lacks = slices.Concat(p.Lacks, parts)
	return p
}
