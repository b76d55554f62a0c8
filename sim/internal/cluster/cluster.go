// Package cluster simulates servers and delivers their messages. Each server runs the real core and driver with a
// simulated disk, clock and state machine.
//
// Servers report what they do to an observer, which checks the invariants, and to a workload, which simulates the
// clients. Packages invariants and workload implement these two interfaces.
package cluster

import (
	"runtime/debug"

	"github.com/driftless-raft/driftless/internal/sim/panics"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/clock"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/statemachine"
)

// previousReleaseSettings returns the settings with which a server imitates the previous release in an upgrade
// scenario. Such a server uses the same message format, but has smaller size limits, and leaves LeaseReads,
// StallTimeout and ChunksInFlight unset.
func previousReleaseSettings(now raft.Settings) raft.Settings {
	now.MaxMessageBytes /= 4
	now.MaxInflightBytes /= 4
	now.ChunkBytes /= 4
	now.LeaseReads = false
	now.StallTimeout = 0
	now.ChunksInFlight = 0
	return now
}

// crashSteppingServer crashes the server that was active last (Acting), because that server probably caused the panic
// that is being handled.
func (c *Cluster) crashSteppingServer() {
	if p := c.Acting; p != nil && p.Up {
		c.Servers[p.Slot].Crash()
	}
}

// A Cluster holds the simulated servers and the network between them.
type Cluster struct {
	runstate.RunState
	Network      network.Network
	Servers      []*Server // kept between runs; only the first Count belong to this run
	Count        int
	Leader       *Server // the elected leader with the highest term, which may have crashed since; or nil
	Wiped        []wipedMember
	Incarnations uint8 // the number of member identities so far: one for each server, plus one for each wiped disk

	Surviving  SurvivingQuorum // the servers whose faults have ended while the others stay broken; 0 stands for all
	Unreplaced bool            // a member has lost its disk and has not been replaced yet
	AnyDead    bool            // at least one server has failed permanently

	observer observer
	Workload workload
	// Custom, if not nil, creates a server's state machine for a scenario or a custom workload.
	Custom func(server int) statemachine.Machine

	Sends          uint64 // the number of messages sent, including lost messages
	Messages       uint64 // the number of messages delivered
	Steps          uint64 // the number of node steps during the current event
	Traced         tracedState
	SnapshotBuffer []byte

	// DryRun and deliverCorrupted reuse these fields to run a step on a copy of a node.
	copied  raft.Node
	input   raft.Input
	effects raft.Effects
}

// A wipedMember keeps the durable log of a member whose disk was wiped. The checks need that log, because the member's
// earlier votes and acknowledgements still count towards quorums.
type wipedMember struct {
	Member      raft.Member
	incarnation uint8
	log         referencelog.Log
}

// Reset prepares the servers and the network for a new run. c.Options must already hold the options of that run.
func (c *Cluster) Reset(o observer, clients workload) {
	c.observer = o
	c.Workload = clients
	c.Sends = 0
	c.Messages = 0
	c.Network.Reset()
	c.Wiped = c.Wiped[:0]
	c.Unreplaced = false
	c.AnyDead = false
	c.Leader = nil
	c.Surviving = 0
	c.Custom = nil
	c.Count = int(c.Options.Nodes) + int(c.Options.Spares)
	c.Incarnations = uint8(c.Count)
	for len(c.Servers) < c.Count {
		c.Servers = append(c.Servers, &Server{})
	}
	for i := range c.Count {
		c.resetServer(i)
	}
}

func (c *Cluster) resetServer(i int) {
	s := c.Servers[i]
	s.Cluster = c
	s.Slot = uint8(i)
	s.ID = raft.ID(i + 1)
	s.Incarnation = uint8(i)
	s.Member = raft.Member{ID: s.ID, Incarnation: uint32(c.Decisions.Between(1, 1<<30))}
	s.Up = false
	s.Boot = 0
	s.Lag = 0
	s.CrashAfter = -1
	s.PausedUntil = 0
	s.Clock = clock.Clock{
		Time: &c.Now, Decisions: &c.Decisions, JitterOffset: uint64(i), Unfit: c.Decisions.Chance(c.Options.ClocksStopInPause),
	}
	s.DrawClockRate()
	s.Custom = nil
	s.Earlier = false
	s.Dead = false
	s.chooseTimeout()
	s.OldCopyCheck.reset()
	s.Disk.Run = &c.RunState
	s.Disk.Owner = &s.Process
	s.Disk.Host = c.observer
	s.Disk.Format(&c.Options)
	c.Workload.DropRequests(s)
	s.LastState = LastState{}
	s.RareEventState = rareEventState{}
}

// Bootstrap creates the cluster and starts its servers.
func (c *Cluster) Bootstrap() {
	var initial raft.Configuration
	for i := range int(c.Options.Nodes) {
		initial.Members[i] = c.Servers[i].Member
		initial.Voters |= 1 << i
	}
	c.observer.Bootstrapped(&initial)
	for i := range c.Count {
		if s := c.Servers[i]; i < int(c.Options.Nodes) {
			s.bootstrap(&initial)
			s.OldCopyCheck.members = c.slotsOf(&initial)
		} else {
			s.join()
		}
	}
	for i := range c.Count {
		c.Servers[i].StartWithOldCopyCheck()
	}
}

// ClusterNumber is the cluster ID that every simulated message carries.
const ClusterNumber = 0xd41f7

// stepsMax limits the steps that nodes may take during one event. A correct node needs far fewer, so more steps
// indicate a busy loop.
const stepsMax = 10_000

// Postpone moves an event of a paused server to the end of the pause. It drops a Wake event that is no longer current.
func (c *Cluster) Postpone(s *Server, e *events.Event) {
	if e.Kind == events.Wake {
		if e.At != s.WakeAt {
			return
		}
		s.WakeAt = s.PausedUntil
	}
	e.At = s.PausedUntil
	c.Queue.Push(*e)
}

// RecoverPanic handles a panic during an event, and must be deferred. A panic with a [runstate.Process] is an injected
// crash, so that server crashes. Any other panic is treated as a failed assertion. A failed assertion fails the run, or
// with Options.BlackBoxOnly crashes the server that was active last.
func (c *Cluster) RecoverPanic() {
	switch cause := recover().(type) {
	case nil:
	case *runstate.Process:
		c.Coverage[coverage.CrashesInStep]++
		c.Servers[cause.Slot].Crash()
	default:
		if c.Options.BlackBoxOnly {
			c.crashSteppingServer()
			return
		}
		c.Fail("assertion", "%v (%s)", cause, panics.Origin(string(debug.Stack()), 5, ""))
	}
}

// Find returns the server with the given ID, or nil.
func (c *Cluster) Find(id raft.ID) *Server {
	if id == 0 || int(id) > c.Count {
		return nil
	}
	return c.Servers[id-1]
}

// DurableLog returns the model of a member's durable log, and the member's Server.Incarnation. If the member's disk was
// wiped, it returns the log from before the wipe. The log is nil for an unknown member.
func (c *Cluster) DurableLog(m raft.Member) (*referencelog.Log, uint8) {
	if s := c.Find(m.ID); s != nil && s.Member == m {
		return &s.Disk.DurableLog, s.Incarnation
	}
	for i := range c.Wiped {
		if c.Wiped[i].Member == m {
			return &c.Wiped[i].log, c.Wiped[i].incarnation
		}
	}
	return nil, 0
}

// AnyServer returns a randomly chosen server.
func (c *Cluster) AnyServer() *Server { return c.Servers[c.Decisions.Draw(uint64(c.Count))] }
