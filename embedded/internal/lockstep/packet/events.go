package packet

import "github.com/driftless-raft/driftless/raft"

// An Event is an input for a board, encoded as its number, the time in
// nanoseconds and the fields listed below. The board replies with Effects.
type Event uint8

// The events.
const (
	// Format makes a server with an empty store: a seed for its choices, and 1 if it is
	// to measure its steps.
	Format Event = iota + 1
	// Restore restores a store's identity, hard state, base index and base
	// term. Keep events follow with the rest.
	Restore
	// Keep carries a frame with saved entries or a snapshot chunk.
	Keep
	// Start starts the server from its store or, if that is empty, waits to be
	// added: cluster ID, member.
	Start
	// Bootstrap creates a cluster: cluster ID, member, configuration.
	Bootstrap
	// Receive takes a frame.
	Receive
	// Wake does what has become due.
	Wake
	// Propose, Read, Change, Transfer and Compact are requests. Each has a tag
	// that the Answer repeats. Propose adds a command, Read a mode and a
	// query, Change a configuration, and Transfer a member.
	Propose
	Read
	Change
	Transfer
	Compact
	// Save is the last event before power-off. The board replies with the
	// node's state as a journal record and with Misfits. For a log in RAM it
	// adds Stored and Kept.
	Save
)

// StoredNumbers is how many numbers Restore and Stored have.
const StoredNumbers = 9 + 3 + 2*raft.MaxMembers

// An Effect is a board's output in reply to an event.
type Effect uint8

// The effects.
const (
	// Greeting is sent at power-on: the core's fingerprint, the size of a node
	// in memory.
	Greeting Effect = iota + 1
	// Refused: the server does not start: the code.
	Refused
	// Frame is to be sent: the receiver, and the frame.
	Frame
	// Answer to a request: tag, outcome, reason, leader, body.
	Answer
	// Applied a command: its index, the command, the response.
	Applied
	// Loaded a snapshot: its index.
	Loaded
	// Recorded a piece of the journal: its kind, and the piece.
	Recorded
	// Measured a step: the input's kind, the message's, and the instructions.
	Measured
	// Status is sent when it changes: member, role, term, leader, first index,
	// last index, commit index, applied index, settled flag, configuration.
	Status
	// Misfits is the total of oversized messages and undecodable frames.
	Misfits
	// Stored is what the store holds beside entries and snapshot: see Restore.
	Stored
	// Kept holds a frame with entries, or with a piece of the snapshot.
	Kept
	// Deadline is when the server wants to be woken, the last of all effects.
	Deadline
)
