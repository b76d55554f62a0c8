// Package faults injects faults into links, servers, clocks and disks.
//
// A new fault is a function in a file of its own and a line in the table faultTable.
package faults

import (
	"github.com/driftless-raft/driftless/raft"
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
	EndSlowness
	EndFullness     // of a disk
	cutLeaderOneWay // the rest of the value says which links
	StallServer     // until the time that is the rest of the value
	powerFails
)

// Handle handles an event that begins or ends a fault.
func (w *Faults) Handle(e *events.Event) {
	switch e.Value & 0xff {
	case healPartition:
		if e.Value>>8 == w.Cuts {
			w.Network.Heal()
		}
		return
	case EndSlowness:
		w.Servers[e.Server].Lag = 0
		return
	case EndFullness:
		w.Servers[e.Server].Disk.Wal.Device.Limit(0)
		return
	}
	if w.Healed {
		return
	}
	switch e.Value & 0xff {
	case StallServer:
		w.stallAround(e.Server, e.Value>>8)
		return
	case cutLeaderOneWay:
		w.cutLeaderLinks(e.Value >> 8)
		return
	case powerFails:
		w.PowerFailure()
		return
	case nextFault:
		o := &w.Options
		w.Queue.Push(events.Event{At: w.Now + w.Decisions.Between(o.FaultEvery/2, 2*o.FaultEvery), Kind: events.Fault})
		if w.Now < w.calmUntil {
			return
		}
	}
	w.beginFault()
}

// FaultOnEvent may schedule a fault right after an election, transfer or membership change: a
// random one, or the given cut around the leader.
func (w *Faults) FaultOnEvent(cut uint64) {
	if w.Healed || !w.Decisions.Chance(w.Options.FaultOnEvent) {
		return
	}
	e := events.Event{At: w.Soon(), Kind: events.Fault, Value: extraFault}
	if w.Options.OneWayLeaderCuts > 0 && w.Decisions.Draw(2) == 1 {
		e.Value = cutLeaderOneWay | cut<<8
	}
	w.Queue.Push(e)
}

// Soon is a time within a heartbeat, most often within a message's delay.
func (w *Faults) Soon() uint64 {
	if w.Decisions.Draw(4) == 3 {
		return w.Now + w.Decisions.Between(0, w.Options.Heartbeat)
	}
	return w.Now + w.Decisions.Between(0, w.Options.DelayMin)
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
	{func(o *options.Options) uint32 { return o.FlappingLinks }, (*Faults).flap},
	{func(o *options.Options) uint32 { return o.LinkStalls }, (*Faults).stallLinks},
	{func(o *options.Options) uint32 { return o.StaggeredStalls }, (*Faults).staggerStalls},
	{func(o *options.Options) uint32 { return o.MessageFilters }, (*Faults).filterSome},
	{func(o *options.Options) uint32 { return o.Crashes }, (*Faults).crashOne},
	{func(o *options.Options) uint32 { return o.Pauses }, (*Faults).pause},
	{func(o *options.Options) uint32 { return o.SlowNodes }, (*Faults).slow},
	{func(o *options.Options) uint32 { return o.ClockDrifts }, (*Faults).drift},
	{func(o *options.Options) uint32 { return o.ClockJumps }, (*Faults).jump},
	{func(o *options.Options) uint32 { return o.DiskFailures }, (*Faults).failDisk},
	{func(o *options.Options) uint32 { return o.HungDisks }, (*Faults).hangDisk},
	{func(o *options.Options) uint32 { return o.Wipes }, (*Faults).wipeOne},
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
}

// beginFault chooses a fault.
func (w *Faults) beginFault() {
	total := uint32(0)
	for i := range faultTable {
		total += faultTable[i].weight(&w.Options)
	}
	if total == 0 {
		return
	}
	choice := uint32(w.Decisions.Draw(uint64(total)))
	for i := range faultTable {
		weight := faultTable[i].weight(&w.Options)
		if choice < weight {
			faultTable[i].begin(w)
			return
		}
		choice -= weight
	}
}

// partition cuts links: around one server, between two halves, or anywhere; in
// both directions or in one. A partition replaces the one before.
func (w *Faults) partition() {
	w.Coverage[coverage.Partitions]++
	w.Network.Heal()
	w.Cuts++
	oneWay := w.Decisions.Chance(w.Options.OneWay)
	var side uint64
	switch w.Decisions.Draw(4) {
	case 0: // one, preferably the leader
		s := w.Leader
		if s == nil || w.Decisions.Draw(2) == 1 {
			s = w.AnyServer()
		}
		side = 1 << s.Slot
	case 1: // two sides
		side = w.Decisions.Draw(1 << w.Count)
	case 2: // single links
		for from := range w.Count {
			for to := range w.Count {
				w.Network.Links[from][to].Cut = w.Decisions.Draw(4) == 3
			}
		}
	case 3: // one server does not hear one other
		w.Network.Links[w.Decisions.Draw(uint64(w.Count))][w.Decisions.Draw(uint64(w.Count))].Cut = true
	}
	for from := range w.Count {
		for to := range w.Count {
			if inside, outside := side>>from&1 != 0, side>>to&1 == 0; inside && outside {
				w.Network.Links[from][to].Cut = true
				w.Network.Links[to][from].Cut = !oneWay
			}
		}
	}
	if oneWay && w.Decisions.Draw(2) == 1 { // the other way
		links := &w.Network.Links
		for from := range w.Count {
			for to := range from {
				links[from][to].Cut, links[to][from].Cut = links[to][from].Cut, links[from][to].Cut
			}
		}
	}
	w.Queue.Push(events.Event{At: w.Now + w.FaultLength(), Kind: events.Fault, Value: healPartition | w.Cuts<<8})
}

// Which links around the leader are cut. All others work.
const (
	LeaderReceivesNothing = iota // all to the leader
	LeaderSendsNothing           // all from the leader
	followerMissesLeader         // from the leader to one follower; also the higher values that are drawn
	OneWayKinds           = 5
	leaderIsolated        = OneWayKinds // all to and from the leader; it is never drawn
)

// cutLeaderSoon cuts some links around the leader within a heartbeat; most often
// clients have stopped proposing by then, so that all logs are equal, and a server that
// hears nothing of the leader could be elected.
func (w *Faults) cutLeaderSoon() {
	if w.Decisions.Draw(4) != 3 {
		w.pauseWorkload()
	}
	w.Queue.Push(events.Event{
		At: w.Now + w.Decisions.Between(0, w.Options.Heartbeat), Kind: events.Fault, Value: cutLeaderOneWay | w.Decisions.Draw(OneWayKinds)<<8,
	})
}

// cutLeaderLinks cuts some links around the leader, for longer than an election timeout.
func (w *Faults) cutLeaderLinks(kind uint64) {
	s := w.Leader
	other := w.SpareFollower(s)
	if other == nil {
		return
	}
	w.Coverage[coverage.OneWayLeaderCuts]++
	w.Network.Heal()
	w.Cuts++
	oneWay := w.Decisions.Chance(w.Options.OneWay)
	for slot := range w.Count {
		in, out := &w.Network.Links[slot][s.Slot], &w.Network.Links[s.Slot][slot]
		switch {
		case kind == LeaderReceivesNothing:
			in.Cut = true
		case kind == LeaderSendsNothing:
			out.Cut = true
		case kind == leaderIsolated:
			in.Cut, out.Cut = true, true
		case slot == int(other.Slot):
			out.Cut, in.Cut = true, !oneWay
		}
	}
	end := w.Now + 2*w.Options.ElectionTimeout + w.FaultLength()
	w.Queue.Push(events.Event{At: end, Kind: events.Fault, Value: healPartition | w.Cuts<<8})
	if w.Decisions.Draw(2) == 1 {
		w.calmUntil = end // or something else would soon take its place
	}
}

// pauseWorkload lets clients and operators do nothing for a while, so that logs stay equal whatever
// happens to the network.
func (w *Faults) pauseWorkload() {
	w.Coverage[coverage.IdlePeriods]++
	w.QuietUntil = w.Now + 2*w.Options.ElectionTimeout + w.FaultLength()
}

// stallLinks holds up everything to, from or between servers.
func (w *Faults) stallLinks() {
	w.Coverage[coverage.LinkStalls]++
	until := w.Now + w.FaultLength()
	one := w.AnyServer().Slot
	kind := w.Decisions.Draw(3)
	for other := range w.Count {
		switch kind {
		case 0:
			w.Network.Links[one][other].StalledUntil = until
		case 1:
			w.Network.Links[other][one].StalledUntil = until
		case 2:
			if w.Decisions.Draw(4) == 3 {
				w.Network.Links[one][other].StalledUntil = until
			}
		}
	}
}

// victim chooses a server that is up, above all one that has writes pending or
// leads.
func (w *Faults) victim() *cluster.Server {
	best := w.AnyServer()
	for range 3 {
		s := w.AnyServer()
		if !best.Up || s.Up && len(s.Disk.Pending.Waiting()) > len(best.Disk.Pending.Waiting()) {
			best = s
		}
	}
	if w.Leader != nil && w.Decisions.Draw(4) == 3 {
		best = w.Leader
	}
	return best
}

// crashOne crashes a server, at once or between two effects of a step to come.
func (w *Faults) crashOne() {
	s := w.victim()
	if !s.Up {
		return
	}
	if w.Decisions.Chance(w.Options.CrashInStep) {
		s.CrashAfter = int64(w.Decisions.Draw(12))
		return
	}
	s.Crash()
}

// pause stops a server for a while, with or without its clock. A paused leader may be asked
// for a read as soon as it continues.
func (w *Faults) pause() {
	s := w.victim()
	if !s.Up {
		return
	}
	w.Coverage[coverage.Pauses]++
	s.PausedUntil = w.Now + w.FaultLength()
	if s.Clock.Unfit {
		w.Coverage[coverage.StoppedClocks]++
		s.Clock.StopUntil(s.PausedUntil)
	}
	if w.Emit != nil {
		w.TracePause(s)
	}
	if w.Decisions.Chance(w.Options.ReadAtDeposedLeader) {
		w.Queue.Push(events.Event{At: s.PausedUntil, Kind: events.ReadAtDeposedLeader})
	}
}

// slow makes all messages to a server take longer.
func (w *Faults) slow() {
	w.Coverage[coverage.SlowNodes]++
	s := w.victim()
	s.Lag = w.Decisions.Between(0, w.Options.ElectionTimeout/2)
	w.Queue.Push(events.Event{At: w.Now + w.FaultLength(), Kind: events.Fault, Value: EndSlowness, Server: s.Slot})
}

// failDisk has a server's disk fail: nothing pending can be believed.
func (w *Faults) failDisk() {
	s := w.victim()
	if !s.Up || s.Disk.Queue == nil || s.PausedUntil > w.Now {
		return
	}
	w.Coverage[coverage.DiskFailures]++
	s.Disk.Queue.Fail(raft.StorageFailed)
	s.Driver.Wake()
	s.AfterDriverCall()
}

// hangDisk lets nothing become durable for a while.
func (w *Faults) hangDisk() {
	s := w.victim()
	w.Coverage[coverage.HungDisks]++
	s.Disk.HungUntil = w.Now + w.FaultLength()
}

// wipeOne wipes a server's disk. While its old incarnation is a voter, that is a permanent
// failure. So only one disk is wiped at a time, and only if fewer than half of the voters then
// lack data.
func (w *Faults) wipeOne() {
	if !w.ToleratesDiskLoss() {
		return
	}
	s := w.AnyServer()
	if s.Dead {
		return
	}
	s.Halt()
	s.Disk.Crash()
	s.Wipe()
	w.Unreplaced = true
}
