package simtest

import (
	"cmp"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Subject is a state machine under test, its workload and its guarantees. Seeds run in
// parallel, so its functions must share no mutable state; run the test with -race if in doubt.
type Subject struct {
	// New returns the machine in its initial state. It is called whenever a server starts.
	// A [statemachine.Durable] one needs an empty database each time, and is closed if it is an [io.Closer].
	New func() statemachine.Machine
	// Old returns the previous version of the machine, to test a rolling upgrade. It runs beside the new one until the
	// first command that it does not support: see [statemachine.Versioned]. Optional.
	Old func() statemachine.Machine
	// Next chooses what a client does next: an [Operation] with a Command or a
	// Question. All choice must be by [Client.Draw].
	Next func(c *Client) Operation

	// Check validates a machine after every command, on every server. It must not change it.
	// A [statemachine.Durable] one is validated after every commit. Optional.
	Check func(m statemachine.Machine) error
	// Judge validates an operation that was answered. Optional.
	Judge func(o *Operation) error
	// History validates all operations of a run, in order of invocation. Optional; see
	// [Linearizable].
	History func(history []Operation) error
	// Describe formats an operation and its response for failure reports. Optional; the default
	// shows the bytes.
	Describe func(o *Operation) string

	// Nodes is the initial number of servers, up to 7; 0: the seed chooses.
	Nodes int
	// Clients is the number of concurrent clients, at most 16; 0: four. More clients make a
	// linearizability search slower.
	Clients int
	// CommandBytes, ResponseBytes and SnapshotBytes bound a command, a response and a saved
	// state; 0: 128, 128 and 4096. Exceeding a bound breaks the rule machine-size.
	CommandBytes, ResponseBytes, SnapshotBytes int
}

// withDefaults fills in defaults and applies limits.
func (s Subject) withDefaults() Subject {
	s.CommandBytes = cmp.Or(max(s.CommandBytes, 0), 128)
	s.ResponseBytes = cmp.Or(max(s.ResponseBytes, 0), 128)
	s.SnapshotBytes = cmp.Or(max(s.SnapshotBytes, 0), 4096)
	s.Clients = min(cmp.Or(max(s.Clients, 0), 4), clientsMax)
	s.Nodes = min(max(s.Nodes, 0), nodesMax)
	return s
}

const (
	clientsMax = 16
	nodesMax   = 7
)

// An Operation is a client's command or query, with its outcome.
type Operation struct {
	Client   int
	Command  []byte // for Apply, or
	Question []byte // for Query
	About    any    // passed from Next to Judge, History and Describe, such as the decoded command
	Response []byte // of the machine
	// Unknown: the client got no answer to its command, and does not know whether
	// it took effect.
	Unknown bool
	// Stale: the query was a stale read.
	Stale bool
	// Invoked and Returned are unique, increasing logical times. Returned is
	// [linearizability.Open] if the operation never ended.
	Invoked, Returned int64

	at uint64 // when it was answered, in nanoseconds
}

// A Client runs one operation at a time.
type Client struct {
	Number int       // from 0
	Last   Operation // its last one and what came of it; empty before the first
	Memory any       // whatever Next wants to remember; nil in the beginning

	host      *sim.WorkloadRun
	current   int   // its operation in the history, or -1
	abandoned []int // its commands with unknown outcome
}

// Draw returns a random number in [0, below). below must be positive.
func (c *Client) Draw(below int) int { return int(c.host.Draw(uint64(below))) }

// options are those of a seed, with room for the subject's commands and snapshots.
func (s *Subject) options(seed uint64) sim.Options {
	o := sim.OptionsFromSeed(seed, s.Nodes)
	o.Clients = uint8(s.Clients)
	o.Sessions = sessions
	most := uint32(session.HeaderBytes + s.CommandBytes)
	if factor := (most + o.MaxMessageBytes - 1) / o.MaxMessageBytes; factor > 1 {
		o.MaxMessageBytes *= factor
		o.MaxInflightBytes *= factor
		o.MaxUncommitted *= factor
		o.StoreBytes *= factor
	}
	o.SnapshotBytes = uint32(imageBytes + s.SnapshotBytes + int(o.Sessions)*(sessionBytes+s.ResponseBytes))
	o.ChunkBytes = max(o.ChunkBytes, o.SnapshotBytes/chunksMax)
	return o
}

const (
	// Twice the clients: each may open a second session if the reply for its first is lost.
	sessions = 2 * clientsMax
	// Upper bounds for the rest of a snapshot: the simulator's own registers and frames, and each
	// session.
	imageBytes   = 1024
	sessionBytes = 64
	// The number of snapshot chunks that can be sent within a healed cluster's recovery deadline.
	chunksMax = 64
)

// neverReturned is the return time of an operation whose return was not seen.
const neverReturned = linearizability.Open
