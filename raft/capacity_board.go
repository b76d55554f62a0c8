//go:build driftless_board || baremetal

package raft

// These are the capacities for microcontrollers, which this project also calls boards. This file and capacity_server.go
// are the only difference between the builds for servers and for microcontrollers.
const (
	// MaxMembers is the largest number of members in a configuration, counting voters, outgoing voters and learners.
	MaxMembers = 7
	// MaxTermRuns is the largest number of term runs that a node keeps track of. A term run is a sequence of
	// consecutive log entries with the same term.
	MaxTermRuns = 64
	// MaxBatch is the largest number of entries in one Append, and in one proposal.
	MaxBatch = 8

	maxUncommitted = 8 // the most batches of entries that a leader may have uncommitted
	maxInflight    = 3 // the most unacknowledged Appends to one peer
	maxWrites      = 3 // the most pending log writes that are tracked separately
	maxHeld        = 8 // the most messages that can wait for a write

	// reentrant says whether a transport may call Driver.Receive from inside Transport.Send. No peer runs on the same
	// microcontroller, and the code for such calls would take 2 KB of flash.
	reentrant = false
)
