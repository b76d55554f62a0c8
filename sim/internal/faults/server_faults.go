package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// loseServer stops a server permanently, if the other servers are a quorum of every configuration
// in use and none lacks entry data. It then counts as a voter that lacks data. The operator
// pauses membership changes for a while, because the leader may still consider it alive and
// accept a change that depends on it.
func (f *Faults) loseServer() {
	s := f.victim()
	if !s.Up || f.DiskLossPending() || f.DamagedServers() > 0 || !f.ConfigurationSettled() || !f.IsSurvivingQuorum(f.Survivors()&^(1<<s.Slot)) {
		return
	}
	f.CountRare(coverage.ServerLostForGood)
	f.Tracef(&s.Process, "ends for good")
	s.EndProcess()
	s.Disk.Crash()
	s.Boot++ // nothing starts it again
	s.Dead = true
	from := s.ID
	f.DropMessages(func(_ *events.Event, m *raft.Message) bool { return m.From.ID == from })
	f.AnyDead = true
	f.UnknownUntil = f.Now + 4*f.Options.ElectionTimeout
}

// restoreOldDisk restores an earlier copy of a server's disk, which counts as losing the disk
// (damage limit 3). Other servers may crash at the same time.
func (f *Faults) restoreOldDisk() {
	s := f.AnyServer()
	for range f.Count {
		if s.OldCopyCheck.DiskCopy != nil {
			break
		}
		s = f.Servers[(int(s.Slot)+1)%f.Count]
	}
	old := s.OldCopyCheck.DiskCopy
	repeats := f.Decisions.Draw(4) == 3
	if repeats {
		old = s.EmptyDiskCopy()
	}
	if old == nil || old.Members == 0 || !s.Intact() || s.Dead || !f.ToleratesDiskLoss() {
		return
	}
	if repeats {
		f.CountRare(coverage.IncarnationRepeated)
		f.Tracef(&s.Process, "has an empty disk, and joins as the member that it was")
	} else {
		f.CountRare(coverage.OldDiskReturned)
		f.Tracef(&s.Process, "has its disk put back to an earlier state")
	}
	switch f.Decisions.Draw(4) {
	case 2:
		if other := f.AnyServer(); other.Up {
			other.Crash()
		}
	case 3:
		f.PowerFailure()
	}
	s.RestartFromDiskCopy(old)
}

// PowerFailureAfterAnswer sometimes cuts the power right after a command is acknowledged, when it
// matters most.
func (f *Faults) PowerFailureAfterAnswer() {
	if f.Healed || !f.Decisions.Chance(f.Options.PowerFailureOnAnswer) {
		return
	}
	f.Queue.Push(events.Event{At: f.Now, Kind: events.Fault, Value: powerFails})
}

// crashServer crashes a server, at once or between two effects of a step to come.
func (f *Faults) crashServer() {
	s := f.victim()
	if !s.Up {
		return
	}
	if f.Decisions.Chance(f.Options.CrashInStep) {
		s.CrashAfter = int64(f.Decisions.Draw(12))
		return
	}
	s.Crash()
}

// pauseServer stops a server for a while, with or without its clock. A paused leader may be asked
// for a read as soon as it continues.
func (f *Faults) pauseServer() {
	s := f.victim()
	if !s.Up {
		return
	}
	f.Coverage[coverage.Pauses]++
	s.PausedUntil = f.Now + f.FaultLength()
	if s.Clock.Unfit {
		f.Coverage[coverage.StoppedClocks]++
		s.Clock.StopUntil(s.PausedUntil)
	}
	if f.Emit != nil {
		f.TracePause(s)
	}
	if f.Decisions.Chance(f.Options.ReadAtDeposedLeader) {
		f.Queue.Push(events.Event{At: s.PausedUntil, Kind: events.ReadAtDeposedLeader})
	}
}

// slowServer makes all messages to a server take longer.
func (f *Faults) slowServer() {
	f.Coverage[coverage.SlowNodes]++
	s := f.victim()
	s.Lag = f.Decisions.Between(0, f.Options.ElectionTimeout/2)
	f.Queue.Push(events.Event{At: f.Now + f.FaultLength(), Kind: events.Fault, Value: EndSlowServer, Server: s.Slot})
}

// wipeServer wipes a server's disk. While its old incarnation is a voter, that is a permanent
// failure. So only one disk is wiped at a time, and only if fewer than half of the voters then
// lack data.
func (f *Faults) wipeServer() {
	if !f.ToleratesDiskLoss() {
		return
	}
	s := f.AnyServer()
	if s.Dead {
		return
	}
	s.Halt()
	s.Disk.Crash()
	s.Wipe()
	f.Unreplaced = true
}
