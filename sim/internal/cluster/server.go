package cluster

import (
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/clock"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/sim/internal/storage"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Server is one computer of the simulated cluster. It has a driver with its node, a disk, a clock and a state
// machine.
type Server struct {
	runstate.Process
	Cluster     *Cluster
	Member      raft.Member // the server's identity in Raft, which changes when its disk is wiped
	Incarnation uint8       // a small number that identifies Member within the run, for use in bit sets

	Driver  raft.Driver
	Clock   clock.Clock
	Disk    storage.Disk
	Machine machine.Machine
	Journal *trace.Journal // records the node's inputs, if not nil

	WakeAt      uint64       // the virtual time of the pending Wake event, or 0
	DueAt       raft.Instant // the node's deadline from which WakeAt was computed; 0 after the clock has changed
	PausedUntil uint64
	Lag         uint64 // the extra delay of every message to this server, in nanoseconds
	Applies     bool   // an Apply event is pending
	ReadSoon    bool   // the server was just elected, and is to receive a read at once
	snapshotAt  uint64 // the earliest time for the next snapshot that the driver asks for

	LastState      LastState
	RareEventState rareEventState
	Custom         *machine.RecordingMachine // the state machine of a scenario or a custom workload, or nil
	Earlier        bool                      // the server imitates the previous release
	Dead           bool                      // the server has failed permanently
	Timeout        uint64                    // the server's election timeout, in nanoseconds
	timeoutChange  timeoutChange
	OldCopyCheck   oldCopyCheck
}

// LastState is the node's state after its last step.
type LastState struct {
	Term          raft.Term
	Vote          raft.Member
	Role          raft.Role
	Commit        raft.Index
	Last          raft.Index
	Checked       raft.Index // the last commit index that the invariants have checked
	Configuration raft.Configuration
	Configured    raft.Index // the index of the entry that holds Configuration

	Unfit          raft.MemberSet // the peers that were last reported to this leader as unfit
	TransferTarget raft.ID        // kept up to date only while Unfit is not empty
}

// Responsive reports whether the server is up and not paused.
func (s *Server) Responsive() bool { return s.Up && s.PausedUntil <= s.Cluster.Now }

// Start starts the server's process from the contents of its disk.
func (s *Server) Start() {
	c := s.Cluster
	c.Acting = &s.Process
	if e := s.Disk.Wal; e != nil && !e.CanStart() && !s.handleRefusedStore() {
		return
	}
	if c.detectsOldDisks() && !s.OldCopyCheck.started {
		s.startGuard(0)
	}
	s.Boot++
	s.Up = true
	s.Applies = false
	s.ReadSoon = false
	s.WakeAt = 0
	s.snapshotAt = 0
	s.Machine.Format(c.Options.Sessions)
	if c.Custom != nil {
		s.Custom = &machine.RecordingMachine{Machine: c.Custom(int(s.ID))}
	}
	s.Driver = raft.Driver{}
	// In half of the starts the whole computer has rebooted, which resets its monotonic clock.
	if c.Decisions.Draw(2) == 1 {
		s.Clock.Set(raft.Instant(c.Decisions.Between(0, 1000) * options.Millisecond))
	}
	c.observer.Recovered(s)
	s.adoptTimeout()
	if refusal := s.startDriver(); refusal.Code != raft.OK {
		c.Fail("restart", "server %d refused to start on its own store: %v at index %d term %d",
			s.ID, refusal.Code, refusal.Index, refusal.Term)
		s.Up = false
		return
	}
	s.honorEarlierLease()
	s.Driver.Observe(s)
	if s.Journal != nil {
		s.Journal.Begin(s.Driver.Node())
	}
	c.observer.Started(s)
	if s.Disk.Wal != nil {
		s.Disk.Wal.SchedulePending()
	}
	if c.detectsOldDisks() {
		s.oldCopyCheckEvent(c.Now+generationEvery*c.Options.ElectionTimeout, askAgain)
	}
	c.AddToHash(uint64(s.Slot)|1<<32, c.Now)
	if c.Emit != nil {
		e := c.Event(trace.Start, &s.Process)
		c.traceState(&e, s)
	}
	s.AfterDriverCall()
}

// startDriver starts the driver with the server's settings. If the server's clock stops during pauses, the driver must
// refuse to start with lease reads, and is then started without them.
func (s *Server) startDriver() raft.Refusal {
	c := s.Cluster
	settings := c.Options.Settings()
	settings.ElectionTimeout = raft.Duration(s.Timeout)
	if c.Decisions.Chance(c.Options.StartsWithoutLeases) {
		settings.LeaseReads = false
	}
	if s.Earlier {
		settings = previousReleaseSettings(settings)
	}
	if c.Options.HintAtSilence {
		s.Driver.HintAtSilence()
	}
	refusal := s.Driver.Start(&settings, &s.Clock, &s.Disk, s)
	if settings.LeaseReads && s.Clock.Unfit {
		c.Coverage[coverage.ClocksStopInPause]++
		if refusal.Code != raft.ClockUnfit {
			c.Fail("lease", "server %d allows leases with a clock that does not count suspended time", s.ID)
		}
		settings.LeaseReads = false
		refusal = s.Driver.Start(&settings, &s.Clock, &s.Disk, s)
	}
	return refusal
}

// join initializes the empty store of a server that waits to be added.
func (s *Server) join() {
	if r := s.Driver.Join(&s.Disk, &raft.Identity{Cluster: ClusterNumber, Self: s.Member}); r.Code != raft.OK {
		s.Cluster.Fail("restart", "server %d could not join with an empty store: %v", s.ID, r.Code)
	}
	s.Disk.Drain()
}

// bootstrap initializes the empty store of an initial member.
func (s *Server) bootstrap(c *raft.Configuration) {
	if r := s.Driver.Bootstrap(&s.Disk, &raft.Identity{Cluster: ClusterNumber, Self: s.Member}, c); r.Code != raft.OK {
		s.Cluster.Fail("restart", "server %d could not be bootstrapped: %v", s.ID, r.Code)
	}
	s.Disk.Drain()
}

// AfterDriverCall does the work that follows when the driver has been given an input. It checks the node's new state,
// applies committed entries, responds to clients, takes a snapshot if the driver wants one, and schedules the node's
// next deadline.
func (s *Server) AfterDriverCall() {
	c := s.Cluster
	s.Disk.Flush()
	c.observer.Settled(s)
	if s.Driver.Node().Role() == raft.Stopped {
		s.restartStopped()
		return
	}
	if !s.Applies && s.Driver.Node().Commit() > s.Machine.Index {
		s.applySoon()
		if s.Driver.Node().Role() == raft.Stopped {
			s.restartStopped()
			return
		}
	}
	if c.detectsOldDisks() {
		s.updateGuard()
	}
	c.Workload.Answer(s)
	if s.Driver.WantsSnapshot() && c.Now >= s.snapshotAt {
		s.TakeSnapshot()
	}
	s.Schedule()
	if s.ReadSoon {
		s.ReadSoon = false
		c.Workload.ReadAtNewLeader(s)
	}
}

// restartStopped restarts a node that has stopped itself. The run fails unless the cause was a storage failure.
func (s *Server) restartStopped() {
	if code := s.Driver.Node().Stopped(); code != raft.StorageFailed {
		s.Cluster.Fail("refusal", "server %d stopped: %v", s.ID, code)
	}
	s.Crash()
}

// NoDeadline is what [raft.Driver.Deadline] returns if the node has no timer running.
const NoDeadline = ^raft.Instant(0)

// Schedule queues a Wake event for the node's deadline. If an earlier Wake event is already pending, no event is added,
// because Wake calls Schedule again.
func (s *Server) Schedule() {
	c := s.Cluster
	deadline := s.Driver.Deadline()
	if deadline == NoDeadline || (s.WakeAt != 0 && deadline == s.DueAt) {
		return
	}
	s.DueAt = deadline
	at := max(c.Now, s.Clock.TrueTime(deadline))
	if s.WakeAt != 0 && s.WakeAt <= at {
		return
	}
	s.WakeAt = at
	c.Queue.Push(events.Event{At: at, Kind: events.Wake, Server: s.Slot, Boot: s.Boot})
}

// Wake handles the event that Schedule queued.
func (s *Server) Wake(at uint64) {
	if at != s.WakeAt {
		return // Schedule has replaced this event with an earlier event.
	}
	s.WakeAt = 0
	if s.Driver.Deadline() <= s.Clock.Now() {
		s.Driver.Wake()
		s.AfterDriverCall()
		return
	}
	s.Schedule()
}

// Completed handles the completion of the asynchronous write or file operation with the given number.
func (s *Server) Completed(number uint64) {
	if s.Disk.Complete(number) {
		s.Driver.Wake()
		s.AfterDriverCall()
	}
	if s.Disk.Wal != nil && s.Up {
		s.finishSnapshot()
	}
}

// applySoon applies the committed entries, either at once or after a simulated delay.
func (s *Server) applySoon() {
	c := s.Cluster
	delay := c.SlownessOf(&s.Process).Apply
	if c.Options.ApplyDelay != 0 && !c.Healed {
		delay = c.Decisions.Between(0, c.Options.ApplyDelay)
	}
	if delay > 0 {
		s.Applies = true
		c.Queue.Push(events.Event{At: c.Now + delay, Kind: events.Apply, Server: s.Slot, Boot: s.Boot})
		return
	}
	s.Apply()
}

// Apply brings the state machine up to the commit index.
func (s *Server) Apply() {
	s.Applies = false
	c := s.Cluster
	for c.Failure == nil {
		count, snapshot := s.Driver.Next(c.Scratch[:])
		if snapshot != nil {
			if s.load(snapshot) {
				continue
			}
			return
		}
		if count == 0 {
			return
		}
		for i := range c.Scratch[:count] {
			e := &c.Scratch[i]
			if e.Index != s.Machine.Index+1 {
				c.Fail("state-machine-safety", "server %d was given entry %d to apply after %d", s.ID, e.Index, s.Machine.Index)
			}
			s.Machine.Apply(e)
			if s.Custom != nil {
				s.Custom.Apply(e)
			}
			if c.observer.Applied(s) && c.Options.CheckHistories {
				c.Workload.Executed(s, e)
			}
		}
		s.Driver.Applied(s.Machine.Index)
		if c.Emit != nil {
			e := c.Event(trace.Apply, &s.Process)
			c.traceState(&e, s)
		}
	}
}

// load restores the state machine from the store's snapshot, and reports whether it succeeded. If the store finds the
// snapshot corrupt, the driver is woken so that it notices the storage failure.
func (s *Server) load(snapshot *raft.Snapshot) bool {
	c := s.Cluster
	c.Coverage[coverage.Loads]++
	state := s.Disk.Chunk(0, uint32(snapshot.Size))
	if _, code := s.Disk.Durable(); code != raft.OK {
		s.Driver.Wake()
		return false
	}
	damage := s.Machine.Load(state)
	if damage == statemachine.Intact && s.Custom != nil {
		damage = s.Custom.Load(state)
	}
	if damage != statemachine.Intact || s.Machine.Index != snapshot.Index {
		c.Fail("state-machine-safety", "server %d could not load the snapshot at %d: it loads as index %d, with the result: %v",
			s.ID, snapshot.Index, s.Machine.Index, damage)
		if c.Options.BlackBoxOnly {
			// Crash the server, because it has no usable state.
			panic(&s.Process)
		}
		return false
	}
	c.observer.Applied(s)
	s.Driver.Applied(s.Machine.Index)
	return true
}

// Save appends a snapshot of the state machine to b.
func (s *Server) Save(b []byte) []byte {
	if s.Custom != nil {
		return s.Custom.Save(s.Machine.Save(b, 0))
	}
	return s.Machine.Save(b, int(s.Cluster.Options.SnapshotBytes))
}

// TakeSnapshot takes a snapshot of the state machine, and then compacts the log up to a random index at or shortly
// before the snapshot. It takes no snapshot if the stored snapshot is up to date, or if a snapshot is still being
// written.
func (s *Server) TakeSnapshot() {
	c := s.Cluster
	s.snapshotAt = c.Now + c.Options.ElectionTimeout/10
	var stored raft.Stored
	s.Disk.Stored(&stored)
	if s.Machine.Index <= stored.Snapshot.Index {
		return // The stored snapshot is up to date, and a new snapshot could discard a snapshot that is being received.
	}
	if s.Disk.Wal != nil && s.Disk.Wal.Taking {
		s.awaitSnapshot()
		return
	}
	var taken raft.Snapshot
	c.SnapshotBuffer = s.Save(c.SnapshotBuffer[:0])
	c.observer.SnapshotSaved(s, runhash.MixBytes(0, c.SnapshotBuffer))
	if !s.Disk.TakeSnapshot(s.Machine.Index, c.SnapshotBuffer, &taken) {
		c.Fail("store", "server %d: a snapshot of %d bytes does not fit", s.ID, len(c.SnapshotBuffer))
		return
	}
	through := s.Machine.Index - min(s.Machine.Index, raft.Index(c.Decisions.Draw(4)*c.Decisions.Draw(8)))
	if s.Disk.Wal != nil {
		s.Disk.Wal.AwaitSnapshot(&taken, through)
		return
	}
	s.compact(&taken, through)
}

// compact tells the driver about a new snapshot, and lets it discard the log up to through.
func (s *Server) compact(taken *raft.Snapshot, through raft.Index) {
	c := s.Cluster
	refusal := s.Driver.Compact(taken, through)
	switch refusal.Code {
	case raft.OK:
		c.Coverage[coverage.Compactions]++
	case raft.SnapshotOutOfRange, raft.SnapshotPinned, raft.SnapshotPending, raft.HasStopped, raft.StorageFailed:
	default:
		c.Fail("refusal", "server %d refused a snapshot at %d: %v", s.ID, taken.Index, refusal.Code)
	}
	s.AfterDriverCall()
}

// Stepped implements [raft.Observer]. The driver calls it after each step, before the step's effects are carried out.
// It passes the step to the journal, the trace and the invariant checks, and then updates LastState.
func (s *Server) Stepped(now raft.Instant, in *raft.Input, out *raft.Effects) {
	c := s.Cluster
	c.Evaluated[rules.AtStep]++
	c.Steps++
	if c.Steps > stepsMax {
		c.Fail("busy-loop", "server %d keeps taking steps while no time passes, as %v of term %d; the last input has kind %d",
			s.ID, s.LastState.Role, s.LastState.Term, in.Kind)
		panic("a busy loop")
	}
	n := s.Driver.Node()
	if s.Journal != nil {
		s.Journal.Stepped(n, now, in, out)
	}
	// The effects of the previous step have been carried out by now.
	c.observer.Settled(s)
	c.AddToHash(uint64(n.Term())<<32|uint64(n.Role())<<16|uint64(in.Kind)<<8|uint64(s.Slot),
		uint64(n.Commit())<<32|uint64(n.Last()))
	if c.Emit != nil {
		c.traceStep(s, in, out)
	}
	c.observer.Stepped(s, in, out)
	before := &s.LastState
	before.Term = n.Term()
	before.Vote = n.Vote()
	before.Role = n.Role()
	before.Commit = n.Commit()
	before.Last = n.Last()
	if n.Role() != raft.Leader {
		before.Unfit = 0
	} else if in.Kind == raft.PeersUnfit {
		before.Unfit = in.Unfit
	}
	if before.Unfit != 0 {
		before.TransferTarget = s.TransferTarget()
	}
	if configuration, index := n.Configuration(); index != before.Configured || *configuration != before.Configuration {
		before.Configuration = *configuration
		before.Configured = index
	}
}

// awaitSnapshot asks a leader to transfer its leadership if the snapshot that it is writing has not become durable
// within the election timeout or the stall timeout, whichever is longer. The core can't detect this hung disk, because
// the core monitors only its own writes, and the snapshot is not one of them.
func (s *Server) awaitSnapshot() {
	o := &s.Cluster.Options
	if s.LastState.Role == raft.Leader && s.Cluster.Now >= s.Disk.Wal.Since+max(o.ElectionTimeout, o.StallTimeout) {
		s.Cluster.Workload.TransferToAny(s)
	}
}

// finishSnapshot compacts the log once the snapshot that is being written is durable, or discards the snapshot if the
// write failed.
func (s *Server) finishSnapshot() {
	store := s.Disk.Wal
	if !store.Taking {
		return
	}
	done, err := store.Log.Taken()
	switch {
	case err != nil:
		store.Taking = false
		s.Cluster.Coverage[coverage.SnapshotsGivenUp]++
	case done:
		store.Taking = false
		s.compact(&store.Taken, store.Through)
	}
}
