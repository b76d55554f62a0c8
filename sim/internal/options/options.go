// Package options defines the options of a run, and derives them from seeds.
package options

import (
	"strings"

	"github.com/driftless-raft/driftless/raft"
)

// ClocksWithinBound reports whether all clocks keep the bound that leases rely on. If not, a
// read by lease is no better than a stale one (§6.4.1).
func (o *Options) ClocksWithinBound() bool { return o.ClockExcessPPM == 0 && o.ClockJumps == 0 }

// A StoreKind is one of the stores the nodes of a run keep their logs in.
type StoreKind uint8

// The kinds of stores.
const (
	// BlockStore is synchronous and made of erase blocks.
	BlockStore StoreKind = iota
	// QueueStore is asynchronous: writes become durable later, in any order.
	QueueStore
	// LogStore is the log engine that servers run on, storage/wal, on a simulated disk.
	LogStore
	// FlashStore is the log engine that boards run on, storage/nor, on a simulated flash.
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

// Options configure a run. Times are in nanoseconds, chances in parts per million. A chance or a
// time of zero disables the feature. A tag holds the name that package sim, recordings and reports use.
// After adding an option, run go generate.
type Options struct {
	Nodes  uint8 // initial members
	Spares uint8 // servers that may be added later
	Store  StoreKind
	Spec   bool // follow the run with package spec, too; changes nothing else
	// Lemmas: with Spec, also evaluate the lemmas of its proof; changes nothing else.
	Lemmas bool
	// CheckHistories: check clients' histories, by witness and by search; changes nothing else.
	CheckHistories bool `released:"Histories"`
	// ScanStores: after one event of a hundred, read all stores and check what they hold;
	// changes nothing else.
	ScanStores bool `released:"Scans"`
	// CollectStates: list the abstract states for sim.StateCoverage; changes nothing else.
	CollectStates bool `released:"States"`
	// BlackBoxOnly: check only what users can see: responses, the state machines' contents, and
	// progress. Invariants may be broken.
	BlackBoxOnly bool `released:"Outcomes"`
	// Interactive: a decision says before every event whether a player does something first,
	// and when it is over, as in sim.InteractiveRun.
	Interactive bool `released:"Played"`

	ElectionTimeout  uint64
	Heartbeat        uint64
	UnequalTimeouts  bool   // each server has an election timeout of its own, up to twice as long
	FaultPhase       uint64 `released:"SafetyPhase"` // how long there are faults
	MaxMessageBytes  uint32
	MaxInflightBytes uint32
	MaxUncommitted   uint32 // bytes
	ChunkBytes       uint32
	LeaseReads       bool

	StoreEntries  uint32 // a store's capacity
	StoreBytes    uint32
	Reserve       uint32 // entries of it that only no-ops and automatic leaves may use
	SnapshotBytes uint32 // at least; the state is smaller
	LogCacheBytes uint32 // of what is durable, so much stays in a LogStore's memory

	// Clocks, in parts per million.
	ClockErrorPPM     uint32 // the bound on drift that nodes are configured with
	ClockExcessPPM    uint32 // actual drift beyond that bound; lease reads are then checked as stale reads
	ClockSlewPPM      uint32 // if not 0, the actual drift, whatever nodes are told; ClockDrifts then isolate leaders, and leases must hold
	ClocksStopInPause uint32 `released:"UnfitClocks"` // chance that a server's clock stands still while the server is paused

	// Network, per message.
	Loss                 uint32
	Duplication          uint32
	Corruption           uint32 // chance that bytes change on the way, which the checksum notices
	UndetectedCorruption uint32 `released:"Garbling"` // chance that the checksum does not; a copy of the node takes the message
	LinkCapacity         uint8  // messages under way at once; one more drives out another
	LinkBandwidth        uint32 // bytes in a millisecond; 0: a message's size makes no difference
	DelayMin             uint64
	DelayMax             uint64
	LongDelays           uint32 `released:"Tail"` // chance that a delay is multiplied, again and again
	InOrder              bool   // links keep the order of messages
	ApplyDelay           uint64 // the most between commit and apply
	DiskDelayMin         uint64 // of the asynchronous stores
	DiskDelayMax         uint64

	// Faults: one is chosen about every FaultEvery, by these weights.
	FaultEvery        uint64
	FaultLength       uint64 // of partitions, stalls, pauses and downtimes, on average
	Partitions        uint32
	OneWay            uint32 // chance that a partition cuts one direction only
	OneWayLeaderCuts  uint32 `released:"Deafnesses"` // the leader receives nothing, or some server nothing of the leader
	FlappingLinks     uint32 `released:"Flaps"`
	LinkStalls        uint32 `released:"Clogs"`
	StaggeredStalls   uint32 `released:"Swizzles"` // servers' links stall one by one, and resume in another order
	MessageFilters    uint32 `released:"Filters"`  // messages of some kinds are lost or held up
	Crashes           uint32
	CrashInStep       uint32 // chance that a crash falls between two effects
	QuickRestarts     uint32 // chance that a crashed server is back within a heartbeat
	Pauses            uint32
	SlowNodes         uint32
	ClockDrifts       uint32 `released:"Drifts"` // clocks that change their rate
	ClockJumps        uint32 `released:"Jumps"`  // clocks that jump ahead; reads by lease are judged as stale ones then
	DiskFailures      uint32
	HungDisks         uint32
	Wipes             uint32
	EntryCorruptions  uint32 `released:"Rot"`
	IdlePeriods       uint32 `released:"Lulls"`   // times when clients propose nothing
	PowerFailures     uint32 `released:"Outages"` // all servers go down at once
	PermanentFailures uint32 // servers that end for good, while members change
	HealQuorumOnly    uint32 `released:"FrozenCore"` // chance that only a surviving quorum is healed, and all other servers stay broken

	// Faults of a LogStore's disk (docs/internals/simulator.md), by weight as above where they are numbers.
	FailedSyncs         uint32
	FailedWrites        uint32 // or other operations
	FullDisks           uint32
	SlowDisks           uint32
	MisdirectedWrites   uint32 `released:"StraySectors"` // written to another place, or to none
	LoseAllButOneCopy   bool   // a body may be lost that only one other server has, and these two may be the surviving quorum
	TransientCorruption uint32 `released:"StaleReads"` // if not zero, some of EntryCorruptions last for one read only
	MetadataCorruptions uint32 `released:"Decay"`      // corruption of headers, snapshots, the identity file and unused space
	LostSectors         bool   // what a crash may make of an unsynced sector
	TornSectors         bool
	GarbageSectors      bool
	OldDisks            uint32 // put back to an earlier state; servers keep such disks out
	UnsurvivableDamage  bool   `released:"BeyondAtlas"` // damage more than a cluster can survive: nodes must refuse, not lie

	// Faults at moments when they are likely to matter: chances.
	CrashOnElected       uint32 // that a server crashes soon after its election
	RestartOnVote        uint32 // that a server that follows a leader restarts just before a vote request arrives
	FaultOnEvent         uint32 // that a fault comes with an election, a transfer or a change of members
	PowerFailureOnAnswer uint32 `released:"OutageOnAnswer"` // that the power fails right after a client was told that its command is done

	// Clients and operators.
	Clients             uint8
	Sessions            uint8  // the capacity of the table of sessions
	RequestTimeout      uint64 `released:"Patience"` // of clients
	GiveUps             uint32 // chance that it gives up instead
	LostResponses       uint32 // chance that a response does not reach it
	LateRequests        uint32 // chance that a command arrives once more, much later
	HotRegisters        uint8  // which most commands are about; 0: none is
	ClientEvery         uint64
	BatchMax            uint32
	CommandMax          uint32 // bytes
	Reads               uint32 // chance that a client reads rather than proposes
	ReadAtNewLeader     uint32 `released:"ReadElected"` // chance that a new leader is asked to read at once
	ReadAtDeposedLeader uint32 `released:"ReadDeposed"` // chance that a deposed leader and its followers are asked for a read
	OperatorEvery       uint64
	Changes             uint32 // weight of membership changes
	Transfers           uint32 // weight of leadership transfers
	AbortedTransfers    uint32 `released:"Abortions"` // chance that a transfer is given up soon after it has begun
	Compactions         uint32 // weight of snapshots that the log does not need

	// Slowness. Recordings of earlier releases have none of these, and so replay by their own rules.
	StallTimeout   uint64
	ChunksInFlight uint32
	Degradation    uint32 // chance that a healed cluster becomes slow for good, and must keep serving

	// Hints that a peer is gone. Recordings of earlier releases have none.
	HintOnCrash         uint32 // chance that a server gets a hint when another's process ends
	FalseHints          uint32 // weight of the fault in which servers get hints about one that runs
	StartsWithoutLeases uint32 // chance that a server starts without LeaseReads
	HintAtSilence       bool   // the drivers take a silent leader for a hint, as those of servers and boards do

	// ShorterTimeouts is the weight of the fault in which followers restart with ElectionTimeout. If it is not 0, all
	// servers begin with twice that timeout, whatever UnequalTimeouts says. Recordings of earlier releases have none.
	ShorterTimeouts uint32
}

// String lists the options that are not zero.
func (o Options) String() string {
	var words []string
	for _, option := range o.Listed() {
		words = append(words, option.Name+"="+option.Value)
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
