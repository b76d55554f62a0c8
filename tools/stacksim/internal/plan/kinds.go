package plan

import (
	"fmt"
	"slices"
)

// A Kind is a kind of fault. Package faults maps each kind to the function that injects it.
type Kind string

// These faults affect processes and machines.
const (
	Crash              Kind = "crash"
	PowerCut           Kind = "power-cut"
	Restart            Kind = "restart"
	Pause              Kind = "pause"
	ClockDrift         Kind = "clock-drift"
	Suspend            Kind = "suspend"
	EarlyOutage        Kind = "early-outage"
	QuietRounds        Kind = "quiet"
	PermanentLoss      Kind = "death"
	Diverge            Kind = "diverge"
	ForeignServer      Kind = "stranger"
	Clone              Kind = "clone"
	PersistentSlowness Kind = "degradation"
	SlowStateMachine   Kind = "slow-machine"
	SlowCall           Kind = "slow-call"
	Overload           Kind = "overload"
)

// These faults affect network links.
const (
	CutLinks     Kind = "cut-links"
	OneWayLinks  Kind = "one-way-links"
	SlowLinks    Kind = "slow-links"
	LowBandwidth Kind = "narrow-links"
	DeadLinks    Kind = "dead-links"
	ResetLinks   Kind = "reset-links"
)

// Hardships is the kind of a fault that consists of up to three [Hardship] values. The kinds below it occur only in a Hardship.
const (
	Hardships        Kind = "hardships"
	Partition        Kind = "lasting-cut"
	DeadConnection   Kind = "dead-connection"
	ClosedPort       Kind = "closed-port"
	SlowDNS          Kind = "slow-names"
	AddressChange    Kind = "renumber"
	FailingSnapshots Kind = "failing-snapshots"
)

// These faults affect disks.
const (
	SlowDisk       Kind = "slow-disk"
	HungDisk       Kind = "hung-disk"
	FullDisk       Kind = "full-disk"
	FailingDisk    Kind = "failing-disk"
	WipedDisk      Kind = "wiped-disk"
	RolledBackDisk Kind = "old-disk"
	RolledBackLog  Kind = "old-log"
	DamagedFile    Kind = "damaged-file"
	LostFile       Kind = "lost-file"
)

// These faults involve the actions of an operator.
const (
	Transfer         Kind = "transfer"
	Snapshot         Kind = "snapshot"
	Finalize         Kind = "finalize"
	Upgrade          Kind = "upgrade"
	Backup           Kind = "backup"
	ScheduledBackups Kind = "scheduled-backups"
	Rebootstrap      Kind = "bootstrap-again"
	Move             Kind = "move"
	AddRemove        Kind = "add-and-remove"
	LeftBehind       Kind = "left-behind"
	Restore          Kind = "restore"
	Recover          Kind = "recover"
	Recreate         Kind = "recreate"
	UnrepairedDamage Kind = "neglect"
	OperatorMistake  Kind = "misstep"
	StaleLeader      Kind = "stale-leader"
)

// A need is a condition that a cluster must meet for a kind of fault to be possible.
type need func(*Cluster) bool

func hasSpareVoter(c *Cluster) bool { return c.Servers >= 3 }
func hasOperator(c *Cluster) bool   { return !c.AutoJoin }
func isStore(c *Cluster) bool       { return c.Machine == Store }
func isCustom(c *Cluster) bool      { return c.Machine != Store }
func isUntyped(c *Cluster) bool     { return c.Machine != Typed }
func hasOldServers(c *Cluster) bool { return c.OldBinaries != 0 }
func hasDigests(c *Cluster) bool    { return c.Machine == Streaming }

var (
	oneServer  = []Target{Leader, Leader, Follower, Previous}
	anyServers = []Target{Leader, Leader, Follower, Previous, Followers, All}
	anyHost    = []Target{Leader, Leader, Leader, Follower, Previous, Client, Client}
	allServers = []Target{All}
)

// A choice gives a kind of fault its relative frequency, its possible targets, and its preconditions.
type choice struct {
	kind    Kind
	weight  int
	targets []Target
	needs   []need
}

func (c choice) suits(cluster *Cluster) bool {
	return !slices.ContainsFunc(c.needs, func(met need) bool { return !met(cluster) })
}

var choices = []choice{
	{Crash, 5, anyServers, nil},
	{PowerCut, 8, anyServers, nil},
	{Restart, 8, anyServers, nil},
	{Pause, 3, oneServer, nil},
	{ClockDrift, 2, anyServers, nil},
	{Suspend, 2, oneServer, nil},
	{Hardships, 5, allServers, nil},
	{QuietRounds, 3, allServers, nil},
	{PermanentLoss, 3, oneServer, []need{hasOperator, hasSpareVoter}},
	{SlowStateMachine, 6, anyServers, []need{isCustom}},
	{Diverge, 4, oneServer, []need{hasSpareVoter, hasDigests}},
	{ForeignServer, 3, oneServer, []need{hasSpareVoter}},
	{Clone, 1, oneServer, []need{hasOperator, hasSpareVoter}},

	{CutLinks, 6, anyHost, nil},
	{OneWayLinks, 6, anyHost, nil},
	{SlowLinks, 4, anyHost, nil},
	{LowBandwidth, 2, anyHost, nil},
	{DeadLinks, 3, anyHost, nil},
	{ResetLinks, 5, anyHost, nil},

	{LostFile, 1, oneServer, []need{hasSpareVoter}},
	{SlowCall, 6, []Target{Leader, All}, []need{isCustom, isUntyped}},

	{SlowDisk, 4, anyServers, nil},
	{HungDisk, 4, anyServers, nil},
	{FullDisk, 4, []Target{Leader, Follower, Followers, All}, nil},
	{FailingDisk, 3, oneServer, nil},
	{WipedDisk, 5, oneServer, []need{hasSpareVoter}},
	{RolledBackDisk, 3, oneServer, []need{hasSpareVoter}},
	{RolledBackLog, 1, oneServer, []need{hasSpareVoter}},
	{DamagedFile, 3, oneServer, []need{hasSpareVoter}},

	{Transfer, 6, oneServer, []need{hasSpareVoter}},
	{Snapshot, 4, allServers, nil},
	{Finalize, 1, allServers, nil},
	{Upgrade, 12, anyServers, []need{hasOldServers}},
	{Backup, 4, oneServer, nil},
	{ScheduledBackups, 2, allServers, nil},
	{Rebootstrap, 2, oneServer, []need{hasOperator}},
	{Move, 4, oneServer, []need{hasOperator, hasSpareVoter}},
	{AddRemove, 4, oneServer, []need{hasOperator}},
	{LeftBehind, 2, oneServer, []need{hasOperator, hasSpareVoter, isStore}},
	{Restore, 6, allServers, nil},
	{Recover, 4, oneServer, []need{hasOperator}},
	{Recreate, 2, allServers, nil},
	{OperatorMistake, 1, oneServer, []need{hasOperator}},
	{StaleLeader, 1, []Target{Leader}, []need{hasOperator, hasSpareVoter}},
}

// drills are the kinds of fault that [Plan.addDrills] takes in turn. The list's length is prime, so that a drill
// does not always coincide with the same kind of state machine.
var drills = []Kind{
	RolledBackDisk, Restore, Hardships, OperatorMistake, Restore, Move, StaleLeader, ScheduledBackups, LeftBehind, AddRemove,
	Recover, Hardships, Backup, DamagedFile, PermanentLoss, Rebootstrap, WipedDisk,
}

// Access stands for changes of the access rules. With Cluster.Access they go on throughout a run, so Plan.Faults does not list them.
const Access Kind = "access"

// UnmarshalText implements [encoding.TextUnmarshaler].
func (k *Kind) UnmarshalText(text []byte) error {
	all := append([]Kind{EarlyOutage, PersistentSlowness, UnrepairedDamage, Overload, Access}, diagnosisKinds...)
	for _, c := range slices.Concat(choices, hardshipChoices) {
		all = append(all, c.kind)
	}
	if *k = Kind(text); !slices.Contains(all, *k) {
		return fmt.Errorf("%q is no kind of fault: there are %s", text, all)
	}
	return nil
}
