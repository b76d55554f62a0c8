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
func (w *Faults) loseServer() {
	s := w.victim()
	if !s.Up || w.DiskLossPending() || w.DamagedServers() > 0 || !w.ConfigurationSettled() || !w.IsSurvivingQuorum(w.Survivors()&^(1<<s.Slot)) {
		return
	}
	w.CountRare(coverage.ServerLostForGood)
	w.Tracef(&s.Process, "ends for good")
	s.EndProcess()
	s.Disk.Crash()
	s.Boot++ // nothing starts it again
	s.Dead = true
	from := s.ID
	w.DropMessages(func(_ *events.Event, m *raft.Message) bool { return m.From.ID == from })
	w.AnyDead = true
	w.UnknownUntil = w.Now + 4*w.Options.ElectionTimeout
}

// restoreOldDisk restores an earlier copy of a server's disk, which counts as losing the disk
// (damage limit 3). Other servers may crash at the same time.
func (w *Faults) restoreOldDisk() {
	s := w.AnyServer()
	for range w.Count {
		if s.OldCopyCheck.DiskCopy != nil {
			break
		}
		s = w.Servers[(int(s.Slot)+1)%w.Count]
	}
	old := s.OldCopyCheck.DiskCopy
	repeats := w.Decisions.Draw(4) == 3
	if repeats {
		old = s.EmptyDiskCopy()
	}
	if old == nil || old.Members == 0 || !s.Intact() || s.Dead || !w.ToleratesDiskLoss() {
		return
	}
	if repeats {
		w.CountRare(coverage.IncarnationRepeated)
		w.Tracef(&s.Process, "has an empty disk, and joins as the member that it was")
	} else {
		w.CountRare(coverage.OldDiskReturned)
		w.Tracef(&s.Process, "has its disk put back to an earlier state")
	}
	switch w.Decisions.Draw(4) {
	case 2:
		if other := w.AnyServer(); other.Up {
			other.Crash()
		}
	case 3:
		w.PowerFailure()
	}
	s.RestartFromDiskCopy(old)
}

// PowerFailureAfterAnswer sometimes cuts the power right after a command is acknowledged, when it
// matters most.
func (w *Faults) PowerFailureAfterAnswer() {
	if w.Healed || !w.Decisions.Chance(w.Options.PowerFailureOnAnswer) {
		return
	}
	w.Queue.Push(events.Event{At: w.Now, Kind: events.Fault, Value: powerFails})
}

// crashServer crashes a server, at once or between two effects of a step to come.
func (w *Faults) crashServer() {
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

// pauseServer stops a server for a while, with or without its clock. A paused leader may be asked
// for a read as soon as it continues.
func (w *Faults) pauseServer() {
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

// slowServer makes all messages to a server take longer.
func (w *Faults) slowServer() {
	w.Coverage[coverage.SlowNodes]++
	s := w.victim()
	s.Lag = w.Decisions.Between(0, w.Options.ElectionTimeout/2)
	w.Queue.Push(events.Event{At: w.Now + w.FaultLength(), Kind: events.Fault, Value: EndSlowServer, Server: s.Slot})
}

// wipeServer wipes a server's disk. While its old incarnation is a voter, that is a permanent
// failure. So only one disk is wiped at a time, and only if fewer than half of the voters then
// lack data.
func (w *Faults) wipeServer() {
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
