package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// loseServer stops a server permanently. It does so only if the other servers are a quorum of every configuration that
// they use, and no server lacks entry data. Random membership changes then pause for a while, because the leader may
// still consider the lost server alive, and accept a change that depends on that server.
func (f *Faults) loseServer() {
	s := f.victim()
	if !s.Up || f.DiskLossPending() || f.DamagedServers() > 0 || !f.ConfigurationSettled() {
		return
	}
	if others := f.Survivors() &^ (1 << s.Slot); !f.IsSurvivingQuorum(others) {
		return
	}
	f.CountRare(coverage.ServerLostForGood)
	f.Tracef(&s.Process, "stops permanently")
	s.EndProcess()
	s.Disk.Crash()
	s.Boot++ // This invalidates the events that are queued for the old process.
	s.Dead = true
	from := s.ID
	f.DropMessages(func(_ *events.Event, m *raft.Message) bool { return m.From.ID == from })
	f.AnyDead = true
	f.UnknownUntil = f.Now + 4*f.Options.ElectionTimeout
}

// restoreOldDisk rolls a server's disk back to an earlier copy, or lets the server rejoin with an empty disk under its
// old incarnation. It does so only if the cluster can survive the loss of that disk. Other servers may crash at the
// same time.
func (f *Faults) restoreOldDisk() {
	s := f.AnyServer()
	for range f.Count {
		if s.OldCopyCheck.DiskCopy != nil {
			break
		}
		s = f.Servers[(int(s.Slot)+1)%f.Count]
	}
	old := s.OldCopyCheck.DiskCopy
	rejoinsEmpty := f.Decisions.Draw(4) == 3
	if rejoinsEmpty {
		old = s.EmptyDiskCopy()
	}
	if old == nil || old.Members == 0 || !s.Intact() || s.Dead || !f.ToleratesDiskLoss() {
		return
	}
	if rejoinsEmpty {
		f.CountRare(coverage.IncarnationRepeated)
		f.Tracef(&s.Process, "has an empty disk, and rejoins under its old incarnation")
	} else {
		f.CountRare(coverage.OldDiskReturned)
		f.Tracef(&s.Process, "has its disk rolled back to an earlier state")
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

// PowerFailureAfterAnswer sometimes cuts the power right after a command is acknowledged. If a bug has let the command
// be acknowledged before it was durable, the power failure can lose the command and so expose the bug.
func (f *Faults) PowerFailureAfterAnswer() {
	if f.Healed || !f.Decisions.Chance(f.Options.PowerFailureOnAnswer) {
		return
	}
	f.schedule(f.Now, cutPower)
}

// crashServer crashes a server, either at once or just before one of its next 12 writes and messages.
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

// pauseServer suspends a server's process for a while. If the server has a clock that does not count suspended time,
// the clock stops too. Reads may be scheduled for the moment at which the server resumes, because a leader that was
// deposed during the pause does not know that yet.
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

// slowServer makes all messages to a server take longer for a while.
func (f *Faults) slowServer() {
	f.Coverage[coverage.SlowNodes]++
	s := f.victim()
	s.Lag = f.Decisions.Between(0, f.Options.ElectionTimeout/2)
	f.Queue.Push(events.Event{At: f.Now + f.FaultLength(), Kind: events.Fault, Value: EndSlowServer, Server: s.Slot})
}

// wipeServer wipes a server's disk, so that the server returns as a new member (a new incarnation). Until the old
// member is removed from the configuration, the cluster has one working voter less. Therefore only one disk is wiped at
// a time, and only if fewer than half of the voters then lack data.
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
