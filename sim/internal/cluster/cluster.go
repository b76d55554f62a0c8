// Package cluster has the simulated servers, each the real core and driver with a disk, a clock and a
// state machine, and delivers their messages.
//
// Servers report to an observer, which checks invariants, and to the users, which wait for
// answers. The packages above provide both.
package cluster

import (
	"runtime/debug"

	"github.com/driftless-raft/driftless/internal/panics"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/clock"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/statemachine"
)

// previousReleaseSettings are those of servers that run the release before. The messages
// are the same as yet; the earlier release knows no leases, and its messages and
// chunks are smaller.
func previousReleaseSettings(now raft.Settings) raft.Settings {
	now.MaxMessageBytes /= 4
	now.MaxInflightBytes /= 4
	now.ChunkBytes /= 4
	now.LeaseReads = false
	now.StallTimeout = 0
	now.ChunksInFlight = 0
	return now
}

// crashSteppingServer ends the process of the server that was about to make a step.
func (c *Cluster) crashSteppingServer() {
	if p := c.Acting; p != nil && p.Up {
		c.Servers[p.Slot].Crash()
	}
}

// A Cluster is the simulated servers and what connects them.
type Cluster struct {
	runstate.RunState
	Network      network.Network
	Servers      []*Server
	Count        int
	Leader       *Server // the last one elected, if it is still up
	Wiped        []wipedMember
	Incarnations uint8 // of servers, counting those that lost their disk

	Surviving  SurvivingQuorum // outside which all is broken for good
	Unreplaced bool            // a member that lost its disk is not yet replaced
	AnyDead    bool            // a server has ended for good

	observer observer
	Workload workload
	// Custom makes the state machine of a scenario or a custom workload for a server; or nil.
	Custom func(server int) statemachine.Machine

	Sends          uint64 // messages sent
	Messages       uint64 // and delivered
	Steps          uint64 // of nodes in the present event
	Traced         tracedState
	SnapshotBuffer []byte

	// For what is tried on a copy of a node.
	copied  raft.Node
	input   raft.Input
	effects raft.Effects
}

// A wipedMember is what is known of a member whose disk was wiped: what it had made durable
// and acknowledged still counts.
type wipedMember struct {
	Member      raft.Member
	incarnation uint8
	log         referencelog.Log
}

// Reset prepares the servers for a run with its options.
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

// ClusterNumber is what the cluster's messages are marked with.
const ClusterNumber = 0xd41f7

// No node has so much to do at one instant that it needs more steps or events.
const stepsMax = 10_000

// Postpone moves an event of a paused server to the end of the pause.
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

// RecoverPanic turns a crash in the middle of a step into a crash of the server, and an
// assertion of the core or a store into a failure of the run.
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

// Find is the server with an id, or nil.
func (c *Cluster) Find(id raft.ID) *Server {
	if id == 0 || int(id) > c.Count {
		return nil
	}
	return c.Servers[id-1]
}

// DurableLog returns what a member has, or had, on its disk, and its incarnation number. The log
// is nil for an unknown member.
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

// AnyServer chooses one of the servers.
func (c *Cluster) AnyServer() *Server { return c.Servers[c.Decisions.Draw(uint64(c.Count))] }
