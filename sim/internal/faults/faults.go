// Package faults injects faults into links, servers, clocks and disks.
//
// A new fault is a function in a file of its own and a line in the table faultTable.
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

	Cuts         uint64 // how many partitions there were
	QuietUntil   uint64 // nothing is proposed and no member changed before this time
	calmUntil    uint64 // no other fault comes in turn before this time
	UnknownUntil uint64 // the operator does not know of a lost server before this time
}

// What a fault event is for.
const (
	nextFault  = iota
	extraFault // beside those that come in turn
	healPartition
	EndSlowServer
	EndFullDisk     // of a disk
	cutLeaderOneWay // the rest of the value says which links
	StallServer     // until the time that is the rest of the value
	powerFails
)

// Handle handles an event that begins or ends a fault.
func (f *Faults) Handle(e *events.Event) {
	switch e.Value & 0xff {
	case healPartition:
		if e.Value>>8 == f.Cuts {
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
	if f.Healed {
		return
	}
	switch e.Value & 0xff {
	case StallServer:
		f.stallAround(e.Server, e.Value>>8)
		return
	case cutLeaderOneWay:
		f.cutLeaderLinks(e.Value >> 8)
		return
	case powerFails:
		f.PowerFailure()
		return
	case nextFault:
		o := &f.Options
		f.Queue.Push(events.Event{At: f.Now + f.Decisions.Between(o.FaultEvery/2, 2*o.FaultEvery), Kind: events.Fault})
		if f.Now < f.calmUntil {
			return
		}
	}
	f.beginFault()
}

// FaultOnEvent may schedule a fault right after an election, transfer or membership change: a
// random one, or the given cut around the leader.
func (f *Faults) FaultOnEvent(cut uint64) {
	if f.Healed || !f.Decisions.Chance(f.Options.FaultOnEvent) {
		return
	}
	e := events.Event{At: f.Soon(), Kind: events.Fault, Value: extraFault}
	if f.Options.OneWayLeaderCuts > 0 && f.Decisions.Draw(2) == 1 {
		e.Value = cutLeaderOneWay | cut<<8
	}
	f.Queue.Push(e)
}

// Soon is a time within a heartbeat, most often within a message's delay.
func (f *Faults) Soon() uint64 {
	if f.Decisions.Draw(4) == 3 {
		return f.Now + f.Decisions.Between(0, f.Options.Heartbeat)
	}
	return f.Now + f.Decisions.Between(0, f.Options.DelayMin)
}

// A fault is one that beginFault may choose.
type fault struct {
	weight func(*options.Options) uint32
	begin  func(*Faults)
}

// faultTable are the faults to choose from. Recordings hold choices among them: new ones go to
// the end.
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
}

// beginFault chooses a fault.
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

// pauseWorkload lets clients and operators do nothing for a while, so that logs stay equal whatever
// happens to the network.
func (f *Faults) pauseWorkload() {
	f.Coverage[coverage.IdlePeriods]++
	f.QuietUntil = f.Now + 2*f.Options.ElectionTimeout + f.FaultLength()
}

// victim chooses a server that is up, above all one that has writes pending or
// leads.
func (f *Faults) victim() *cluster.Server {
	best := f.AnyServer()
	for range 3 {
		s := f.AnyServer()
		if !best.Up || s.Up && len(s.Disk.Pending.Waiting()) > len(best.Disk.Pending.Waiting()) {
			best = s
		}
	}
	if f.Leader != nil && f.Decisions.Draw(4) == 3 {
		best = f.Leader
	}
	return best
}
