// Package faults injects faults into links, servers, clocks and disks. The numbered "damage limits" are the rules in
// the section "Survivable damage" of sim/README.md, which keep disk faults survivable.
//
// To add a fault, write a method that begins the fault, give the fault a weight in package options, and append both to
// faultTable.
package faults

import (
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/invariants"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// Faults injects the faults of a run.
type Faults struct {
	*cluster.Cluster
	Invariants *invariants.Checker

	Cuts         uint64 // counts the partitions, so that a partition's end event can't heal a later partition
	QuietUntil   uint64 // no proposals and no random membership changes are made before this time
	calmUntil    uint64 // the faults that begin about once per Options.FaultEvery are skipped until this time
	UnknownUntil uint64 // no random membership changes are made before this time, because a server was just lost
}

// The actions of fault events. An event's value holds the action in its lowest byte, and the action's argument in the
// other bytes. Recordings contain these values, so the numbers and the packing must not change.
const (
	beginRegularFault = iota // begins a random fault, and schedules this action again after about Options.FaultEvery
	beginExtraFault          // begins a random fault, and does not schedule another
	endPartition             // the argument is the value that Faults.Cuts had when the partition began
	EndSlowServer            // removes the extra delay of messages to the event's server
	EndFullDisk              // removes the limit on the disk space of the event's server
	cutAroundLeader          // the argument says which links to cut, such as LeaderSendsNothing
	StallServer              // the argument is the time at which the server's links resume
	cutPower                 // crashes all servers
)

// eventValue packs an action and its argument into the value of a fault event.
func eventValue(action, argument uint64) uint64 { return action | argument<<8 }

// schedule queues a fault event that concerns no particular server.
func (f *Faults) schedule(at, value uint64) {
	f.Queue.Push(events.Event{At: at, Kind: events.Fault, Value: value})
}

// Handle handles an event that begins or ends a fault.
func (f *Faults) Handle(e *events.Event) {
	action := e.Value & 0xff
	argument := e.Value >> 8
	switch action {
	case endPartition:
		if argument == f.Cuts { // Otherwise, a later partition has replaced the partition that ends here.
			f.Network.Heal()
		}
		return
	case EndSlowServer:
		f.Servers[e.Server].Lag = 0
		return
	case EndFullDisk:
		f.Servers[e.Server].Disk.Wal.Device.Limit(0)
		return
	}
	if f.Healed { // No fault may begin after the fault phase.
		return
	}
	switch action {
	case StallServer:
		f.stallAround(e.Server, argument)
		return
	case cutAroundLeader:
		f.cutLeaderLinks(argument)
		return
	case cutPower:
		f.PowerFailure()
		return
	case beginRegularFault:
		o := &f.Options
		f.schedule(f.Now+f.Decisions.Between(o.FaultEvery/2, 2*o.FaultEvery), beginRegularFault)
		if f.Now < f.calmUntil {
			return
		}
	}
	f.beginFault()
}

// FaultOnEvent is called at an election, a leadership transfer or a membership change. With the chance
// Options.FaultOnEvent, it schedules a fault for soon afterwards: either a random fault, or cutting the leader's links
// as the argument says, such as [LeaderSendsNothing].
func (f *Faults) FaultOnEvent(cut uint64) {
	if f.Healed || !f.Decisions.Chance(f.Options.FaultOnEvent) {
		return
	}
	e := events.Event{At: f.Soon(), Kind: events.Fault, Value: beginExtraFault}
	if f.Options.OneWayLeaderCuts > 0 && f.Decisions.Draw(2) == 1 {
		e.Value = eventValue(cutAroundLeader, cut)
	}
	f.Queue.Push(e)
}

// Soon returns a random time within the next heartbeat interval, and usually within the shortest delay of a message.
func (f *Faults) Soon() uint64 {
	if f.Decisions.Draw(4) == 3 {
		return f.Now + f.Decisions.Between(0, f.Options.Heartbeat)
	}
	return f.Now + f.Decisions.Between(0, f.Options.DelayMin)
}

// A fault is a kind of fault that beginFault may choose, with a probability in proportion to its weight.
type fault struct {
	weight func(*options.Options) uint32
	begin  func(*Faults)
}

// faultTable lists all faults that beginFault chooses from. Add new faults at the end, because the decisions in
// existing recordings depend on this order.
var faultTable = []fault{
	{func(o *options.Options) uint32 { return o.Partitions }, (*Faults).partition},
	{func(o *options.Options) uint32 { return o.OneWayLeaderCuts }, (*Faults).cutLeaderSoon},
	{func(o *options.Options) uint32 { return o.FlappingLinks }, (*Faults).flapLinks},
	{func(o *options.Options) uint32 { return o.LinkStalls }, (*Faults).stallLinks},
	{func(o *options.Options) uint32 { return o.StaggeredStalls }, (*Faults).staggerStalls},
	{func(o *options.Options) uint32 { return o.MessageFilters }, (*Faults).filterMessages},
	{func(o *options.Options) uint32 { return o.Crashes }, (*Faults).crashServer},
	{func(o *options.Options) uint32 { return o.Pauses }, (*Faults).pauseServer},
	{func(o *options.Options) uint32 { return o.SlowNodes }, (*Faults).slowServer},
	{func(o *options.Options) uint32 { return o.ClockDrifts }, (*Faults).driftClocks},
	{func(o *options.Options) uint32 { return o.ClockJumps }, (*Faults).jumpClocks},
	{func(o *options.Options) uint32 { return o.DiskFailures }, (*Faults).failDisk},
	{func(o *options.Options) uint32 { return o.HungDisks }, (*Faults).hangDisk},
	{func(o *options.Options) uint32 { return o.Wipes }, (*Faults).wipeServer},
	{func(o *options.Options) uint32 { return o.EntryCorruptions }, (*Faults).corruptBody},
	{func(o *options.Options) uint32 { return o.IdlePeriods }, (*Faults).pauseWorkload},
	{func(o *options.Options) uint32 { return o.PowerFailures }, (*Faults).PowerFailure},
	{func(o *options.Options) uint32 { return o.FailedSyncs }, (*Faults).failSync},
	{func(o *options.Options) uint32 { return o.FailedWrites }, (*Faults).failWrite},
	{func(o *options.Options) uint32 { return o.FullDisks }, (*Faults).fillDisk},
	{func(o *options.Options) uint32 { return o.SlowDisks }, (*Faults).slowDisk},
	{func(o *options.Options) uint32 { return o.MisdirectedWrites }, (*Faults).misdirectWrite},
	{func(o *options.Options) uint32 { return o.MetadataCorruptions }, (*Faults).corruptMetadata},
	{func(o *options.Options) uint32 { return o.OldDisks }, (*Faults).restoreOldDisk},
	{func(o *options.Options) uint32 { return o.PermanentFailures }, (*Faults).loseServer},
	{func(o *options.Options) uint32 { return o.FalseHints }, (*Faults).hintFalsely},
	{func(o *options.Options) uint32 { return o.ShorterTimeouts }, (*Faults).shortenTimeouts},
	{func(o *options.Options) uint32 { return o.UnfitPeers }, (*Faults).reportUnfitPeers},
}

// beginFault chooses a fault at random, according to the weights, and begins the fault.
func (f *Faults) beginFault() {
	total := uint32(0)
	for i := range faultTable {
		total += faultTable[i].weight(&f.Options)
	}
	if total == 0 {
		return
	}
	choice := uint32(f.Decisions.Draw(uint64(total)))
	for i := range faultTable {
		weight := faultTable[i].weight(&f.Options)
		if choice < weight {
			faultTable[i].begin(f)
			return
		}
		choice -= weight
	}
}

// pauseWorkload stops proposals and random membership changes for a while, so that a follower that is cut off does not
// fall behind the leader.
func (f *Faults) pauseWorkload() {
	f.Coverage[coverage.IdlePeriods]++
	f.QuietUntil = f.Now + 2*f.Options.ElectionTimeout + f.FaultLength()
}

// victim chooses the server that a fault hits. It prefers the leader and running servers with many pending writes,
// where a fault is most likely to expose a bug. The chosen server may still be down.
func (f *Faults) victim() *cluster.Server {
	best := f.AnyServer()
	for range 3 {
		s := f.AnyServer()
		if !best.Up || (s.Up && len(s.Disk.Pending.Waiting()) > len(best.Disk.Pending.Waiting())) {
			best = s
		}
	}
	if f.Leader != nil && f.Decisions.Draw(4) == 3 {
		best = f.Leader
	}
	return best
}
