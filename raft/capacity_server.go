//go:build !driftless_board && !baremetal

package raft

// These are the capacities for servers. This file and capacity_board.go are this package's only difference between the
// builds for servers and for microcontrollers.
const (
	// MaxMembers is the largest number of members in a configuration, counting voters, outgoing voters and learners.
	MaxMembers = 16
	// MaxTermRuns is the largest number of term runs that a node keeps track of. A term run is a sequence of
	// consecutive log entries with the same term.
	MaxTermRuns = 256
	// MaxBatch is the largest number of entries in one Append, and in one proposal.
	MaxBatch = 128

	maxUncommitted = 256 // the most batches of entries that a leader may have uncommitted
	maxInflight    = 16  // the most unacknowledged Appends to one peer
	maxWrites      = 16  // the most pending log writes that the node tracks separately; it merges any further writes
	maxHeld        = 64  // the most messages that the driver can hold back until their writes are durable

	// reentrant says whether a transport may call Driver.Receive from inside Transport.Send, for example to deliver a
	// reply from another driver in the same process.
	reentrant = true
)
