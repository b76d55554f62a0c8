package plan

import (
	"cmp"
	"fmt"
	"slices"
)

// A Kind is a kind of fault. Package faults has a function for each, which explains it.
type Kind string

// The faults of processes and machines.
const (
	Crash       Kind = "crash"
	PowerCut    Kind = "power-cut"
	Restart     Kind = "restart"
	Pause       Kind = "pause"
	ClockDrift  Kind = "clock-drift"
	Suspend     Kind = "suspend"
	EarlyOutage Kind = "early-outage"
	Quiet       Kind = "quiet"
	Death       Kind = "death"
	Diverge     Kind = "diverge"
	Stranger    Kind = "stranger"
	Clone       Kind = "clone"
	Degradation Kind = "degradation"
	SlowMachine Kind = "slow-machine"
	SlowCall    Kind = "slow-call"
	Overload    Kind = "overload"
)

// The faults of links.
const (
	CutLinks    Kind = "cut-links"
	OneWayLinks Kind = "one-way-links"
	SlowLinks   Kind = "slow-links"
	NarrowLinks Kind = "narrow-links"
	DeadLinks   Kind = "dead-links"
	ResetLinks  Kind = "reset-links"
)

// Hardships is the kind of a fault that consists of up to three [Hardship] values. The next kinds occur only as such.
const (
	Hardships        Kind = "hardships"
	LastingCut       Kind = "lasting-cut"
	DeadConnection   Kind = "dead-connection"
	ClosedPort       Kind = "closed-port"
	SlowNames        Kind = "slow-names"
	Renumber         Kind = "renumber"
	FailingSnapshots Kind = "failing-snapshots"
)

// The faults of disks.
const (
	SlowDisk    Kind = "slow-disk"
	HungDisk    Kind = "hung-disk"
	FullDisk    Kind = "full-disk"
	FailingDisk Kind = "failing-disk"
	WipedDisk   Kind = "wiped-disk"
	OldDisk     Kind = "old-disk"
	OldLog      Kind = "old-log"
	DamagedFile Kind = "damaged-file"
	LostFile    Kind = "lost-file"
)

// What an operator does.
const (
	Transfer    Kind = "transfer"
	Snapshot    Kind = "snapshot"
	Finalize    Kind = "finalize"
	Upgrade     Kind = "upgrade"
	AddKeys     Kind = "add-keys"
	Backup      Kind = "backup"
	Scheduled   Kind = "scheduled-backups"
	Rebootstrap Kind = "bootstrap-again"
	Move        Kind = "move"
	AddRemove   Kind = "add-and-remove"
	LeftBehind  Kind = "left-behind"
	Restore     Kind = "restore"
	Recover     Kind = "recover"
	Recreate    Kind = "recreate"
	Neglect     Kind = "neglect"
	Misstep     Kind = "misstep"
	StaleLeader Kind = "stale-leader"
)

// A need is what a kind of fault requires of a cluster.
type need func(*Cluster) bool

func spareVoter(c *Cluster) bool { return c.Servers >= 3 }
func operated(c *Cluster) bool   { return !c.AutoJoin }
func store(c *Cluster) bool      { return c.Machine == Store }
func custom(c *Cluster) bool     { return c.Machine != Store }
func untyped(c *Cluster) bool    { return c.Machine != Typed }
func held(c *Cluster) bool       { return c.Held != 0 }
func digests(c *Cluster) bool    { return c.Machine == Streaming }

var (
	oneServer  = []Target{Leader, Leader, Follower, Previous}
	anyServers = []Target{Leader, Leader, Follower, Previous, Followers, All}
	anyHost    = []Target{Leader, Leader, Leader, Follower, Previous, Client, Client}
	allServers = []Target{All}
)

// A choice says how a kind is drawn.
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
	{Quiet, 3, allServers, nil},
	{Death, 3, oneServer, []need{operated, spareVoter}},
	{SlowMachine, 6, anyServers, []need{custom}},
	{Diverge, 4, oneServer, []need{spareVoter, digests}},
	{Stranger, 3, oneServer, []need{spareVoter}},
	{Clone, 1, oneServer, []need{operated, spareVoter}},

	{CutLinks, 6, anyHost, nil},
	{OneWayLinks, 6, anyHost, nil},
	{SlowLinks, 4, anyHost, nil},
	{NarrowLinks, 2, anyHost, nil},
	{DeadLinks, 3, anyHost, nil},
	{ResetLinks, 5, anyHost, nil},

	{LostFile, 1, oneServer, []need{spareVoter}},
	{SlowCall, 6, []Target{Leader, All}, []need{custom, untyped}},

	{SlowDisk, 4, anyServers, nil},
	{HungDisk, 4, anyServers, nil},
	{FullDisk, 4, []Target{Leader, Follower, Followers, All}, nil},
	{FailingDisk, 3, oneServer, nil},
	{WipedDisk, 5, oneServer, []need{spareVoter}},
	{OldDisk, 3, oneServer, []need{spareVoter}},
	{OldLog, 1, oneServer, []need{spareVoter}},
	{DamagedFile, 3, oneServer, []need{spareVoter}},

	{Transfer, 6, oneServer, []need{spareVoter}},
	{Snapshot, 4, allServers, nil},
	{Finalize, 1, allServers, nil},
	{Upgrade, 12, anyServers, []need{held}},
	{AddKeys, 2, allServers, []need{store}},
	{Backup, 4, oneServer, nil},
	{Scheduled, 2, allServers, nil},
	{Rebootstrap, 2, oneServer, []need{operated}},
	{Move, 4, oneServer, []need{operated, spareVoter}},
	{AddRemove, 4, oneServer, []need{operated}},
	{LeftBehind, 2, oneServer, []need{operated, spareVoter, store}},
	{Restore, 6, allServers, nil},
	{Recover, 4, oneServer, []need{operated}},
	{Recreate, 2, allServers, nil},
	{Misstep, 1, oneServer, []need{operated}},
	{StaleLeader, 1, []Target{Leader}, []need{operated, spareVoter}},
}

// drills are the kinds for [Plan.addDrills]. Their number is prime, so that each meets all features.
var drills = []Kind{
	OldDisk, Restore, Hardships, Misstep, AddKeys, Move, StaleLeader, Scheduled, LeftBehind, AddRemove, Recover, Hardships,
	Backup, DamagedFile, Death, Rebootstrap, WipedDisk,
}

// successors are the kinds that cover those of earlier releases.
var successors = map[string]Kind{
	"cut-after-report": PowerCut, "wrong-time": Scheduled, "deadline": Hardships, "outage": Hardships,
	"overtaken-creation": Recreate, "overtaken-join": WipedDisk,
}

// Access stands for the changes of rules, which go on throughout a run and so are not among its faults.
const Access Kind = "access"

// UnmarshalText implements [encoding.TextUnmarshaler].
func (k *Kind) UnmarshalText(text []byte) error {
	all := append([]Kind{EarlyOutage, Degradation, Neglect, Overload, Access}, diagnosisKinds...)
	for _, c := range slices.Concat(choices, hardshipChoices) {
		all = append(all, c.kind)
	}
	if *k = cmp.Or(successors[string(text)], Kind(text)); !slices.Contains(all, *k) {
		return fmt.Errorf("%q is no kind of fault: there are %s", text, all)
	}
	return nil
}
