package main

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/trace/record"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

const (
	millisecond = 1_000_000

	frameBytes     = 512
	logBlocks      = 8
	logEntries     = 256
	logBytes       = 12288
	stateBytes     = 1024
	sessions       = 16 // as many as the contract's machine has
	requests       = 16
	configurations = 16 // in the log at a time
)

var settings = embedded.Settings{
	Settings: raft.Settings{
		ElectionTimeout: 320 * millisecond, Heartbeat: 60 * millisecond, StallTimeout: 20 * 320 * millisecond,
		MaxMessageBytes: 128, MaxInflightBytes: 512, MaxUncommittedBytes: 4096, ChunkBytes: 64,
		Reserve: 16 + logEntries/logBlocks, LeaseReads: true, MaxClockErrorPPM: 500,
	},
	Keep: 16,
}

// All of the server's memory.
var (
	node      embedded.Node
	sessioned session.Machine
	registers register.Machine
	recorder  record.Recorder

	sessionSlots     [sessions]session.TableEntry
	sessionResponses [sessions * (1 + register.ResponseBytes)]byte
	frame            [frameBytes]byte
	state            [stateBytes]byte
	requestSlots     [requests]embedded.RequestSlot
	appliedSlots     [1]embedded.AppliedSlot // applied entries are reported at once

	deps    embedded.Dependencies
	buffers embedded.Memory
	table   session.Memory
	stored  raft.Stored

	identity              raft.Identity
	configuration         raft.Configuration
	status, reported      embedded.Status
	reportedConfiguration raft.Configuration

	core      *raft.Node // once it has started
	formatted bool
	random    uint64
)

// format makes an empty store, a machine in its first state, and a server that has not
// started.
func format() {
	formatted = true
	openLog()
	table.Slots, table.Responses = sessionSlots[:], sessionResponses[:]
	sessioned.Format(&table, &registers)
	deps.Clock, deps.Store, deps.Link, deps.Transport = glue{}, logGlue{}, link{}, glue{}
	deps.Machine, deps.Client, deps.Observer = glue{}, glue{}, glue{}
	buffers.Frame, buffers.State, buffers.Requests, buffers.Applied = frame[:], state[:], requestSlots[:], appliedSlots[:]
	node.Init(&settings, &deps, &buffers)
}

// glue implements the node's dependencies. It is empty because TinyGo stores a
// description of every type used in an interface in flash.
type glue struct{}

// Now implements [raft.Clock].
func (glue) Now() raft.Instant { return now }

// Jitter implements [raft.Clock], by SplitMix64.
func (glue) Jitter(limit raft.Duration) raft.Duration {
	random += 0x9e3779b97f4a7c15
	x := random
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return raft.Duration(x^x>>31) % limit
}

// CountsSuspendedTime implements [raft.Clock]: the host's time does.
func (glue) CountsSuspendedTime() bool { return true }

// Send implements [raft.Transport].
func (glue) Send(m *raft.Message, payload *raft.Payload) { node.Send(m, payload) }

// link is the serial line.
type link struct{}

// Send implements [embedded.Link].
func (link) Send(to raft.ID, frame []byte) {
	effect(packet.Frame)
	writer.Number(uart{}, uint64(to))
	writer.Bytes(uart{}, frame)
}

// Started implements [embedded.Observer].
func (glue) Started(n *raft.Node) {
	core = n
	recorder.Started(n, glue{})
	if measures {
		twin = *n
	}
}

// Stepped implements [embedded.Observer].
func (glue) Stepped(now raft.Instant, in *raft.Input, out *raft.Effects) {
	recorder.Stepped(now, in, out, glue{})
	if measures {
		measure(now, in)
	}
}

// Record implements [record.Sink].
func (glue) Record(kind record.Kind, piece []byte) {
	effect(packet.Recorded)
	writer.Number(uart{}, uint64(kind))
	writer.Bytes(uart{}, piece)
}

// Apply implements [statemachine.Machine] with the registers inside the
// session table, and reports the entry to the host.
func (glue) Apply(i raft.Index, command []byte) []byte {
	response := sessioned.Apply(i, command)
	effect(packet.Applied)
	writer.Number(uart{}, uint64(i))
	writer.Bytes(uart{}, command)
	writer.Bytes(uart{}, response)
	return response
}

// Query implements [statemachine.Machine].
func (glue) Query(question []byte) []byte { return sessioned.Query(question) }

// SnapshotBytes implements [statemachine.Machine].
func (glue) SnapshotBytes() int { return sessioned.SnapshotBytes() }

// Save implements [statemachine.Machine].
func (glue) Save(into []byte) int { return sessioned.Save(into) }

// Load implements [statemachine.Machine], and reports the snapshot's index to
// the host.
func (glue) Load(from []byte) statemachine.Damage {
	log.Stored(&stored)
	effect(packet.Loaded)
	writer.Number(uart{}, uint64(stored.Snapshot.Index))
	return sessioned.Load(from)
}
