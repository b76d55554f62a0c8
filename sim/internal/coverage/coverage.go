// Package coverage counts the faults and situations that occur in runs, because a check proves nothing if the situation
// that it checks never occurs.
package coverage

// These constants index [Counts].
const (
	Elections = iota
	Restarts
	Crashes // the first counter that Counts.Faults returns
	CrashesInStep
	Wipes
	RestartsOnVote
	Partitions
	OneWayLeaderCuts
	FlappingLinks
	LinkStalls
	StaggeredStalls
	MessageFilters
	LostMessages
	HeldMessages
	Duplicates
	Corruptions
	GarbledMessages
	LinkOverflows
	Pauses
	StoppedClocks
	SlowNodes
	ClocksStopInPause
	ClockDrifts
	ClockJumps
	DiskFailures
	HungDisks
	SlowDisks
	FullDisks
	FailedSyncs
	FailedWrites
	LostSectors
	TornSectors
	GarbageSectors
	FlashPowerFailures
	MisdirectedWrites
	LostWrites
	TransientCorruptions
	CorruptHeaders
	CorruptIdentityFiles
	CorruptUnusedSpace
	LostHeaders
	CorruptSnapshots
	IdlePeriods
	PowerFailures
	CorruptEntries // the last counter that Counts.Faults returns
	Repairs
	EndMarkers
	OperationsWithoutSpace
	SnapshotsGivenUp
	TornBatches
	RepairedHeaders
	RefusedStores
	InstallsKeepingLog
	Proposals
	RefusedProposals
	FullLogs
	Acknowledgements
	Superseded
	UnknownFates
	Retries
	GivenUp
	LostResponses
	LateRequests
	RepeatedCommands
	StaleSequences
	OpenedSessions
	EndedSessions
	Reads
	LeaseReads
	BrokenLeases
	LostReads
	ReadsAtNewLeader
	ReadsAtDeposedLeader
	Truncations
	Compactions
	Installs
	Loads
	Changes
	JointChanges
	RefusedChanges
	Transfers
	AbortedTransfers
	Isolations
	OneWayFollowerCuts
	SurvivingQuorums
	PermanentlyBroken
	NoSurvivingQuorum
	ExemptFullLogs
	ExemptNoneElectable
	ExemptQuorumReplaced
	Kinds // the number of counters
)

// Counts counts what happened in a run, in the order of [Names].
type Counts [Kinds]uint64

// Faults returns the counters of faults, by name.
func (c *Counts) Faults() map[string]uint64 {
	faults := map[string]uint64{}
	for kind := Crashes; kind <= CorruptEntries; kind++ {
		faults[Names[kind]] = c[kind]
	}
	return faults
}

// Milestones returns the counts that summarize how much a run has stressed the cluster.
func (c *Counts) Milestones() Milestones {
	return Milestones{
		Elections: c[Elections], CrashRestarts: c[Restarts], Truncations: c[Truncations],
		SnapshotInstalls: c[Installs], ConfigurationChanges: c[Changes],
	}
}

// Milestones count the events that stress a cluster most.
type Milestones struct {
	Elections            uint64 // counts only the elections that were won
	CrashRestarts        uint64
	Truncations          uint64
	SnapshotInstalls     uint64
	ConfigurationChanges uint64
}

// Names are the counters' names in reports. The keys in JSON are derived from them.
var Names = [Kinds]string{
	Elections:              "elections",
	Restarts:               "restarts after a crash",
	Crashes:                "crashes",
	CrashesInStep:          "crashes in a step",
	Wipes:                  "wiped disks",
	RestartsOnVote:         "restarts before a vote",
	Partitions:             "partitions",
	OneWayLeaderCuts:       "one-way leader cuts",
	FlappingLinks:          "flapping links",
	LinkStalls:             "link stalls",
	StaggeredStalls:        "staggered stalls",
	MessageFilters:         "message filters",
	LostMessages:           "lost messages",
	HeldMessages:           "messages held up",
	Duplicates:             "duplicated messages",
	Corruptions:            "corrupted messages",
	GarbledMessages:        "garbled messages",
	LinkOverflows:          "link overflows",
	Pauses:                 "pauses",
	StoppedClocks:          "clocks that stopped",
	SlowNodes:              "slow nodes",
	ClocksStopInPause:      "clocks that can stop",
	ClockDrifts:            "clocks that drifted",
	ClockJumps:             "clocks that jumped",
	DiskFailures:           "disk failures",
	HungDisks:              "hung disks",
	SlowDisks:              "slow disks",
	FullDisks:              "full disks",
	FailedSyncs:            "failed syncs",
	FailedWrites:           "failed writes",
	LostSectors:            "sectors lost in a crash",
	TornSectors:            "sectors torn in a crash",
	GarbageSectors:         "sectors garbled in a crash",
	FlashPowerFailures:     "power failures within a program or erase",
	MisdirectedWrites:      "misdirected writes",
	LostWrites:             "lost writes",
	TransientCorruptions:   "faulty disk reads",
	CorruptHeaders:         "corrupt headers",
	CorruptIdentityFiles:   "corrupt identity files",
	CorruptUnusedSpace:     "corrupt unused space",
	LostHeaders:            "headers lost in both copies",
	CorruptSnapshots:       "corrupt snapshots",
	IdlePeriods:            "idle periods",
	PowerFailures:          "power failures",
	CorruptEntries:         "corrupt entries",
	Repairs:                "repaired entries",
	EndMarkers:             "log end markers",
	OperationsWithoutSpace: "operations without space",
	SnapshotsGivenUp:       "snapshots without space",
	TornBatches:            "torn batches",
	RepairedHeaders:        "repaired headers",
	RefusedStores:          "refused stores",
	InstallsKeepingLog:     "installs keeping a log",
	Proposals:              "proposals",
	RefusedProposals:       "refused proposals",
	FullLogs:               "full logs",
	Acknowledgements:       "acknowledgements",
	Superseded:             "superseded",
	UnknownFates:           "unknown outcomes",
	Retries:                "retries",
	GivenUp:                "commands given up",
	LostResponses:          "lost responses",
	LateRequests:           "late requests",
	RepeatedCommands:       "repeated commands",
	StaleSequences:         "overtaken commands",
	OpenedSessions:         "opened sessions",
	EndedSessions:          "ended sessions",
	Reads:                  "reads",
	LeaseReads:             "lease reads",
	BrokenLeases:           "broken leases",
	LostReads:              "lost reads",
	ReadsAtNewLeader:       "reads of a new leader",
	ReadsAtDeposedLeader:   "reads of an old leader",
	Truncations:            "truncations",
	Compactions:            "compactions",
	Installs:               "snapshots installed",
	Loads:                  "snapshots loaded",
	Changes:                "configuration changes",
	JointChanges:           "joint configurations",
	RefusedChanges:         "refused changes",
	Transfers:              "transfers",
	AbortedTransfers:       "aborted transfers",
	Isolations:             "isolated followers",
	OneWayFollowerCuts:     "one-way follower cuts",
	SurvivingQuorums:       "quorum-only recoveries",
	PermanentlyBroken:      "servers broken for good",
	NoSurvivingQuorum:      "no quorum to heal",
	ExemptFullLogs:         "exhausted reserves",
	ExemptNoneElectable:    "no electable server",
	ExemptQuorumReplaced:   "healed quorum replaced",
}
