package coverage

// A RareEvent is an unusual situation that a long sweep (a run of many seeds) should reach at least once. Otherwise,
// the sweep has not tested the invariants in that situation.
type RareEvent uint8

// RareEventsMax limits the number of rare events. Their counts can then be kept in arrays instead of slices, so that
// the summaries of two sweeps can be compared with ==.
const RareEventsMax = 96

// RareNames are the names of the rare events, indexed by [RareEvent].
var RareNames []string

// NewRare registers a rare event under the name that reports show. Call it only while packages are being initialized.
func NewRare(name string) RareEvent {
	if len(RareNames) == RareEventsMax {
		panic("too many rare events: raise coverage.RareEventsMax")
	}
	RareNames = append(RareNames, name)
	return RareEvent(len(RareNames) - 1)
}

// These rare events are counted by the code in which they happen. Rare events that can be detected in a single step of
// a node are defined in package invariants, beside their detectors.
var (
	OutsiderAsks         = NewRare("outsider asks for a vote")
	LeaderBesideAnother  = NewRare("leader elected beside another")
	LeaderOfJoint        = NewRare("leader of a joint configuration")
	LeaderOutside        = NewRare("leader outside its configuration")
	LeaderByTransfer     = NewRare("leader by a transfer")
	LeaderLostBeforeNoOp = NewRare("leader lost before its first commit")
	OldTermCommitted     = NewRare("old term committed indirectly")
	OldTermOverwritten   = NewRare("old term overwritten after a quorum had it")
	SnapshotResumed      = NewRare("snapshot chunk lost and resumed")
	SnapshotToJoiner     = NewRare("joiner caught up by a snapshot")
	JointLeave           = NewRare("joint leave")
	JointLeaveByAnother  = NewRare("joint leave by another leader")
	LeaderRemovesItself  = NewRare("leader removes itself")
	LearnerPromoted      = NewRare("learner promoted")
	VoterDemoted         = NewRare("voter demoted")
	SeveralVoters        = NewRare("several voters changed at once")
	WipedReadmitted      = NewRare("wiped server readmitted")
	LeaseExpired         = NewRare("lease expires while serving")
	LeaseHandedOver      = NewRare("lease given away by a transfer")
	LeaseJump            = NewRare("clock jumps while a lease is held")
	ReadAfterChange      = NewRare("read confirmed after a leader change")
	ReadByFollower       = NewRare("read by a follower")
	ReadRefused          = NewRare("read refused")
	ReadStale            = NewRare("stale read behind")
	DuplicateAfterChange = NewRare("duplicate suppressed after a leader change")
	EarlierIncarnation   = NewRare("message for an earlier incarnation")
	CrashWithWrites      = NewRare("crash with writes pending")
	CrashBeforeMessage   = NewRare("crash between write and message")
	ServerLostForGood    = NewRare("server lost for good")
	OldDiskReturned      = NewRare("disk put back to an earlier state")
	OldDiskRefused       = NewRare("old disk refused")
	OldDiskUnknown       = NewRare("old disk of which no member knew")
	IncarnationRepeated  = NewRare("empty disk that repeats an incarnation")
	LeaseNotTrusted      = NewRare("read by lease refused, a voter has a shorter election timeout")
	LastCopyInSnapshot   = NewRare("entry damaged that another server has in a snapshot only")
	TrueHint             = NewRare("hint about a leader that is down")
	FalseHint            = NewRare("hint about a leader that is up")
	EarlierLeaseHonored  = NewRare("restart with a shorter election timeout")
	UnfitVoterPassedOver = NewRare("handover while a peer is unfit")
)

// Counted lists the counters of [Counts] that are also reported as rare events, with their names in that report.
var Counted = [...]struct {
	name string
	kind int
}{
	{"truncation after a conflict", Truncations},
	{"snapshot installed", Installs},
	{"snapshot adopted, log kept", InstallsKeepingLog},
	{"damaged entry repaired by a fetch", Repairs},
	{"restart before a vote", RestartsOnVote},
	{"session evicted", EndedSessions},
	{"duplicate suppressed", RepeatedCommands},
	{"overtaken command", StaleSequences},
	{"proposal superseded", Superseded},
	{"outcome of a proposal no longer known", UnknownFates},
	{"log full to its reserve", FullLogs},
	{"read lost", LostReads},
	{"read of a deposed leader", ReadsAtDeposedLeader},
	{"lease broken by wrong clocks", BrokenLeases},
	{"transfer given up", AbortedTransfers},
	{"message driven out of a full link", LinkOverflows},
	{"disk failure stops a node", DiskFailures},
	{"torn tail cut", TornBatches},
	{"header repaired from its copy", RepairedHeaders},
	{"store refused at a restart", RefusedStores},
	{"sync failed", FailedSyncs},
	{"disk full in the middle of a write", OperationsWithoutSpace},
	{"snapshot given up for want of space", SnapshotsGivenUp},
	{"misdirected write", MisdirectedWrites},
	{"sector read wrong once", TransientCorruptions},
	{"quorum continues while the other servers stay broken", SurvivingQuorums},
}

// A RareCount counts the occurrences of a rare event in a sweep.
type RareCount struct {
	Count uint64 // the number of occurrences in all seeds
	Seeds uint64 // the number of seeds in which the event occurred
	First uint64 // the lowest seed in which the event occurred, if Seeds is not 0
}

func (c *RareCount) add(seed, count uint64) {
	if count == 0 {
		return
	}
	if c.Seeds == 0 {
		c.First = seed
	}
	c.Count += count
	c.Seeds++
}

// RareTotals are a sweep's counts of all rare events: first those of type [RareEvent], then [Counted].
type RareTotals [RareEventsMax + len(Counted)]RareCount

// Add adds the counts of one seed.
func (t *RareTotals) Add(seed uint64, rare *[RareEventsMax]uint64, c *Counts) {
	for i, count := range rare {
		t[i].add(seed, count)
	}
	for i := range Counted {
		t[RareEventsMax+i].add(seed, c[Counted[i].kind])
	}
}

// ByName returns the counts by the names of their events.
func (t *RareTotals) ByName() map[string]RareCount {
	all := make(map[string]RareCount, len(t))
	for i, name := range RareNames {
		all[name] = t[i]
	}
	for i := range Counted {
		all[Counted[i].name] = t[RareEventsMax+i]
	}
	return all
}
