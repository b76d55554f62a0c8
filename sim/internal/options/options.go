// Package options defines the options of a run, and derives them from seeds.
package options

import (
	"strings"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// ClocksWithinBound reports whether neither ClockExcessPPM nor ClockJumps makes clocks exceed the bound on drift that
// leases rely on. If either does, a lease read guarantees no more than a stale read does (§6.4.1). ClockSlewPPM is
// ignored, because lease reads must still be linearizable with that option.
func (o *Options) ClocksWithinBound() bool { return o.ClockExcessPPM == 0 && o.ClockJumps == 0 }

// A StoreKind is a kind of log storage that the nodes of a run can use.
type StoreKind uint8

// The kinds of stores.
const (
	// BlockStore is synchronous storage in memory, which frees its space in whole blocks.
	BlockStore StoreKind = iota
	// QueueStore is asynchronous storage in memory, whose writes complete later and in any order.
	QueueStore
	// LogStore is the servers' write-ahead log, storage/wal, on a simulated disk.
	LogStore
	// FlashStore is the log for microcontrollers, storage/nor, on simulated flash.
	FlashStore
	storeKinds
)

// String returns the kind's name.
func (k StoreKind) String() string {
	switch k {
	case BlockStore:
		return "blocks"
	case QueueStore:
		return "queue"
	case LogStore:
		return "log"
	case FlashStore:
		return "flash"
	}
	return "unknown store"
}

// Options configure a run. Times are in nanoseconds, and chances are in parts per million. A weight is the relative
// frequency of one alternative in a random choice. A chance or a weight of zero disables its feature.
//
// Some options have another name in recordings: package internal/trace lists those names.
type Options struct {
	Nodes  uint8     // the number of initial members
	Spares uint8     // the number of servers that may be added later
	Store  StoreKind // the log storage of all servers

	// These options choose what is checked or collected, and do not change what happens in a run.
	Spec           bool // checks that every step is allowed by the specification in package spec
	Lemmas         bool // with Spec, also evaluates the lemmas of the specification's proof
	CheckHistories bool // checks that the clients' histories are linearizable
	ScanStores     bool // reads and checks the stores' contents after about one simulated event in a hundred
	CollectStates  bool // samples summaries of the cluster's state during the run, for sim.StateCoverage

	// BlackBoxOnly checks only what users can see: responses, the state machines' contents, and progress. The run
	// continues if an internal invariant is violated.
	BlackBoxOnly bool
	// Interactive marks a run of sim.InteractiveRun, in which a user intervenes by hand, for example to crash a server.
	Interactive bool

	// Most of these options become the fields of [raft.Settings] that have the same names.
	ElectionTimeout  uint64
	Heartbeat        uint64
	UnequalTimeouts  bool   // gives each server its own election timeout, up to twice ElectionTimeout
	FaultPhase       uint64 // the length of the first phase of a run, in which faults are injected
	MaxMessageBytes  uint32
	MaxInflightBytes uint32
	MaxUncommitted   uint32 // in bytes
	ChunkBytes       uint32
	LeaseReads       bool

	StoreEntries  uint32 // the number of entries that a store can hold
	StoreBytes    uint32 // the bytes of entry data that a store can hold
	Reserve       uint32 // the part of StoreEntries that is kept for no-ops and for leaving a joint configuration
	SnapshotBytes uint32 // the built-in state machine pads snapshots to this size, so that a transfer takes several chunks
	LogCacheBytes uint32 // how many bytes of durable entries a LogStore keeps in memory

	// These options describe the servers' clocks. Drift is in parts per million.
	ClockErrorPPM  uint32 // the bound on drift that nodes are configured with
	ClockExcessPPM uint32 // the drift allowed beyond ClockErrorPPM; if not 0, lease reads are checked as stale reads
	// ClockSlewPPM, if not 0, replaces ClockErrorPPM as the limit of the clocks' actual drift, but the nodes are not
	// told. Lease reads must still be linearizable.
	ClockSlewPPM      uint32
	ClocksStopInPause uint32 // the chance that a server has a clock that stops while the server is paused

	// These options describe what the network does to each message, and how long applying and writing take.
	Loss        uint32 // the chance that a message is lost
	Duplication uint32 // the chance that a message is duplicated
	Corruption  uint32 // the chance that a message is corrupted, and therefore dropped by the checksum
	// UndetectedCorruption is the chance that the delivery of a message also tests corruption that the checksum misses:
	// a corrupted copy of the message goes to a throwaway copy of the node, which must not panic.
	UndetectedCorruption uint32
	LinkCapacity         uint8  // the limit on a link's messages in flight; a further message evicts a random message
	LinkBandwidth        uint32 // in bytes per millisecond; 0 means that a message's size does not affect its delay
	DelayMin             uint64 // the shortest delay of a message
	DelayMax             uint64 // the longest ordinary delay of a message
	LongDelays           uint32 // the chance that a delay is quadrupled, which can happen repeatedly
	InOrder              bool   // makes each link deliver messages in the order in which they were sent
	ApplyDelay           uint64 // the longest time between committing an entry and applying it
	DiskDelayMin         uint64 // the shortest duration of a QueueStore's write or a LogStore's sync
	DiskDelayMax         uint64 // the longest ordinary duration of a QueueStore's write or a LogStore's sync

	// About once per FaultEvery, a random fault begins. Unless a comment says otherwise, each option in this group is
	// the weight of a fault in that random choice.
	FaultEvery        uint64 // the approximate time between two faults
	FaultLength       uint64 // the approximate duration of a partition, a stall, a pause or a downtime
	Partitions        uint32 // links between servers are cut
	OneWay            uint32 // the chance that a partition cuts only one direction
	OneWayLeaderCuts  uint32 // the leader can't receive, can't send, or can't reach one follower
	FlappingLinks     uint32 // links go down and up repeatedly
	LinkStalls        uint32 // links hold back their messages for a while
	StaggeredStalls   uint32 // servers' links stall one by one, and resume in another order
	MessageFilters    uint32 // messages of some kinds are lost or held back
	Crashes           uint32 // a server crashes, and restarts later
	CrashInStep       uint32 // the chance that a crash falls between two writes or messages of a server
	QuickRestarts     uint32 // the chance that a crashed server is back within a heartbeat interval
	Pauses            uint32 // a server's process is suspended
	SlowNodes         uint32 // all messages to a server take longer
	ClockDrifts       uint32 // clocks change their rates
	ClockJumps        uint32 // clocks jump ahead; if not 0, lease reads are checked as stale reads
	DiskFailures      uint32 // a QueueStore reports a failure
	HungDisks         uint32 // a disk completes no new writes for a while
	Wipes             uint32 // a server comes back with an empty disk
	EntryCorruptions  uint32 // the data of a stored entry is corrupted
	IdlePeriods       uint32 // clients propose nothing for a while
	PowerFailures     uint32 // all servers go down at once
	PermanentFailures uint32 // a server stops and never comes back
	HealQuorumOnly    uint32 // the chance that only a quorum is healed after FaultPhase, while the other servers stay broken

	// These options describe disk faults, mostly faults of a LogStore (sim/README.md). Unless a comment
	// says otherwise, each number is the weight of a fault in the random choice that is made about once per FaultEvery.
	FailedSyncs       uint32 // a sync returns an error
	FailedWrites      uint32 // a write or another file operation returns an error
	FullDisks         uint32 // a disk runs out of space for a while
	SlowDisks         uint32 // all operations of a disk take longer for a while
	MisdirectedWrites uint32 // a sector is written to the wrong place, or not at all
	// LoseAllButOneCopy lets a fault destroy a committed entry's data on one server when only one other server has an
	// intact copy. Normally, two other servers must have intact copies.
	LoseAllButOneCopy   bool
	TransientCorruption uint32 // not a weight: if it is not 0, some EntryCorruptions affect only a single read
	MetadataCorruptions uint32 // a header, a snapshot, the identity file or unused space is corrupted
	LostSectors         bool   // lets a crash lose an unsynced sector
	TornSectors         bool   // lets a crash leave an unsynced sector partly written
	GarbageSectors      bool   // lets a crash fill an unsynced sector with garbage
	OldDisks            uint32 // a disk is rolled back to an earlier state, which the servers should detect
	// UnsurvivableDamage allows more damage than a cluster can survive. The cluster may then become unavailable, but
	// must never use incorrect data.
	UnsurvivableDamage bool

	// These options are the chances of faults at the moments when the faults are most likely to expose a bug.
	CrashOnElected       uint32 // a server crashes soon after its election
	RestartOnVote        uint32 // a server that knows a leader restarts just before a vote request arrives
	FaultOnEvent         uint32 // a fault follows an election, a leadership transfer or a membership change
	PowerFailureOnAnswer uint32 // the power fails right after a command is acknowledged

	// These options describe the clients, and the simulated operator who administers the cluster.
	Clients             uint8  // the number of clients
	Sessions            uint8  // the capacity of the state machine's session table
	RequestTimeout      uint64 // how long a client waits for a response before it retries
	GiveUps             uint32 // the chance that a client abandons its command instead of retrying
	LostResponses       uint32 // the chance that a response does not reach its client
	LateRequests        uint32 // the chance that a duplicate of a command arrives much later
	HotRegisters        uint8  // most operations go to this many registers; 0 spreads operations evenly
	ClientEvery         uint64 // the approximate time between two actions of the clients
	BatchMax            uint32 // the largest number of commands that are proposed together
	CommandMax          uint32 // commands are padded to a random size of up to this many bytes
	Reads               uint32 // the chance that a client reads rather than proposes
	ReadAtNewLeader     uint32 // the chance that a new leader gets a read right after its election
	ReadAtDeposedLeader uint32 // the chance that a deposed leader and its followers get reads
	OperatorEvery       uint64 // the approximate time between two actions of the operator
	Changes             uint32 // the weight of membership changes among the operator's actions
	Transfers           uint32 // the weight of leadership transfers among the operator's actions
	AbortedTransfers    uint32 // the chance that a transfer is aborted soon after the leader has sent TimeoutNow
	Compactions         uint32 // the weight of snapshots that the operator requests

	// The remaining options are 0 in the recordings of releases that did not have them, so that those recordings still
	// replay as they were made.

	StallTimeout   uint64 // becomes raft.Settings.StallTimeout
	ChunksInFlight uint32 // becomes raft.Settings.ChunksInFlight
	Degradation    uint32 // the chance that a healed cluster becomes permanently slow, and must keep serving

	// A hint tells a node that a peer seems to be gone, so that an election can begin before the election timeout.
	HintOnCrash         uint32 // the chance that a server gets a hint when a peer's process ends
	FalseHints          uint32 // the weight of the fault in which servers get hints about a peer that may be running
	StartsWithoutLeases uint32 // the chance that a server starts without LeaseReads
	HintAtSilence       bool   // makes drivers treat a leader's silence as a hint, as packages server and embedded do

	// ShorterTimeouts is the weight of the fault in which followers restart with ElectionTimeout. If it is not 0, all
	// servers begin with twice that timeout, regardless of UnequalTimeouts.
	ShorterTimeouts uint32

	// UnfitPeers is the weight of the fault in which the leader is told that some peers are unfit to lead, and its disk hangs.
	UnfitPeers uint32
}

// String lists the kind of store and the options that are not zero.
func (o Options) String() string {
	var words []string
	for _, option := range o.Listed() {
		words = append(words, trace.ClearOptionName(option.Name)+"="+option.Value)
	}
	return strings.Join(words, " ")
}

// Settings returns the nodes' settings.
func (o *Options) Settings() raft.Settings {
	return raft.Settings{
		ElectionTimeout:     raft.Duration(o.ElectionTimeout),
		Heartbeat:           raft.Duration(o.Heartbeat),
		MaxMessageBytes:     o.MaxMessageBytes,
		MaxInflightBytes:    o.MaxInflightBytes,
		MaxUncommittedBytes: o.MaxUncommitted,
		ChunkBytes:          o.ChunkBytes,
		Reserve:             o.Reserve,
		LeaseReads:          o.LeaseReads,
		MaxClockErrorPPM:    o.ClockErrorPPM,
		StallTimeout:        raft.Duration(o.StallTimeout),
		ChunksInFlight:      o.ChunksInFlight,
	}
}
