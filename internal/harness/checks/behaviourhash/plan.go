package behaviourhash

import "github.com/driftless-raft/driftless/raft"

// A plan gives the size of a simulation and the frequency of each event.
type plan struct {
	name         string
	voters       int // initial members
	joiners      int // servers that wait to be added
	runs         int
	steps        int    // in each run
	entries      uint32 // that fit into the first server's log; each other has room for 2 more
	terms        int    // the initial logs have one entry for each term up to this
	snapshotOdds int    // a requested snapshot is taken with a chance of one in this
	weights      [events]int
	tolerant     bool // the servers have the settings for slow disks and long links, and the hint at silence

	onlyLeaseHolder raft.ID // if not 0, the other servers have no LeaseReads
	changesTimeouts bool    // each start draws an election timeout, and honors the earlier one if that was longer
}

// An event is what may happen next.
type event uint8

const (
	delivery       event = iota // a message arrives, mostly the oldest
	loss                        // a message is lost
	duplication                 // a message will arrive twice
	timer                       // time passes until some server wants to be woken
	pause                       // time passes, and no server is woken before its end
	proposal                    // some commands
	burst                       // as many proposals as can be
	reading                     // a read of any mode
	change                      // another configuration is asked for
	transfer                    // another leader is asked for
	snapshot                    // a server's state machine is saved
	completion                  // some writes become durable
	slowness                    // a disk becomes slow, or fast again
	crash                       // a server stops and starts again
	partition                   // some links lose everything, or all work again
	damage                      // the body of an entry is lost
	snapshotDamage              // a snapshot can't be read, or can be again
	failure                     // a disk fails, and then the server is started again
	replacement                 // a server comes back with an empty disk
	badMessage                  // a message that no correct peer has sent
	probing                     // inputs are tried on copies of a node
	hint                        // most servers are told that their leader is gone
	unfitness                   // a leader is told that some peers are unfit to lead
	events
)

// defaultWeights are the weights that plans begin with.
var defaultWeights = [events]int{
	delivery: 600, loss: 5, duplication: 10, timer: 120, proposal: 60, reading: 20, snapshot: 3, completion: 60,
	slowness: 2, crash: 2, partition: 2, probing: 100,
}

// with returns the default weights with some replaced.
func with(others map[event]int) [events]int {
	weights := defaultWeights
	for e, weight := range others {
		weights[e] = weight
	}
	return weights
}

// settings are those of all servers.
var settings = raft.Settings{
	ElectionTimeout: 100 * millisecond, Heartbeat: 10 * millisecond,
	MaxMessageBytes: 64, MaxInflightBytes: 256, MaxUncommittedBytes: 512,
	ChunkBytes: 4, Reserve: 4, LeaseReads: true, MaxClockErrorPPM: 100,
}

// The plans. Each is there for some of the rules.
var plans = []plan{
	{name: "elections", voters: 3, runs: 20, steps: 2000, entries: 64, snapshotOdds: 20, weights: with(map[event]int{
		transfer: 5, crash: 8, partition: 8, pause: 5,
	})},
	{name: "replication", voters: 3, runs: 15, steps: 2000, entries: 64, snapshotOdds: 20, weights: with(map[event]int{
		proposal: 150, loss: 30, badMessage: 4, partition: 5,
	})},
	{name: "five servers", tolerant: true, voters: 5, runs: 5, steps: 5000, entries: 64, snapshotOdds: 20, weights: with(map[event]int{
		delivery: 1200, partition: 6, transfer: 2,
	})},
	{name: "members", voters: 2, joiners: 3, runs: 20, steps: 3000, entries: 64, snapshotOdds: 20, weights: with(map[event]int{
		delivery: 800, change: 15, transfer: 2, replacement: 1, partition: 4,
	})},
	{name: "snapshots", voters: 3, joiners: 1, runs: 15, steps: 3000, entries: 32, snapshotOdds: 5, weights: with(map[event]int{
		snapshot: 20, change: 3, snapshotDamage: 2, partition: 4, pause: 2, badMessage: 10,
	})},
	{name: "lost bodies", voters: 3, runs: 15, steps: 3000, entries: 64, snapshotOdds: 20, weights: with(map[event]int{
		damage: 10, failure: 1, transfer: 1,
	})},
	{name: "full logs", voters: 3, runs: 15, steps: 3000, entries: 24, snapshotOdds: 200, weights: with(map[event]int{
		proposal: 200, snapshot: 1, change: 10,
	})},
	{name: "reads", voters: 3, runs: 15, steps: 2000, entries: 64, snapshotOdds: 20, weights: with(map[event]int{
		reading: 200, transfer: 2, partition: 5, badMessage: 1,
	})},
	{name: "slow disks", tolerant: true, voters: 3, runs: 8, steps: 4000, entries: 600, snapshotOdds: 20, weights: with(map[event]int{
		proposal: 200, completion: 4, slowness: 4, burst: 1, change: 2, failure: 1, duplication: 150,
	})},
	{name: "slow members", tolerant: true, voters: 3, joiners: 1, runs: 15, steps: 3000, entries: 32, snapshotOdds: 5, weights: with(map[event]int{
		snapshot: 20, change: 15, completion: 8, slowness: 6, transfer: 2, partition: 4,
	})},
	{name: "hints", tolerant: true, voters: 5, onlyLeaseHolder: 5, runs: 10, steps: 3000, entries: 64, snapshotOdds: 20, weights: with(map[event]int{
		delivery: 1200, hint: 15, partition: 6,
	})},
	{name: "many terms", voters: 3, runs: 6, steps: 4000, entries: 2000, terms: raft.MaxTermRuns - 3, snapshotOdds: 500, weights: with(map[event]int{
		proposal: 20, transfer: 30, snapshot: 0, crash: 1, partition: 2,
	})},
	{
		name: "shorter timeouts", tolerant: true, changesTimeouts: true, voters: 3, runs: 15, steps: 2000, entries: 64, snapshotOdds: 20,
		weights: with(map[event]int{crash: 20, transfer: 8, partition: 8, pause: 3, hint: 3}),
	},
	{name: "unfit peers", tolerant: true, voters: 3, runs: 10, steps: 4000, entries: 600, snapshotOdds: 20, weights: with(map[event]int{
		completion: 2, slowness: 4, unfitness: 30,
	})},
}
