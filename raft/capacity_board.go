//go:build driftless_board || baremetal

package raft

// These are the capacities for microcontrollers, which this project also calls boards. This file and capacity_server.go
// are this package's only difference between the builds for servers and for microcontrollers.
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
	maxWrites      = 3 // the most pending log writes that the node tracks separately; it merges any further writes
	maxHeld        = 8 // the most messages that the driver can hold back until their writes are durable

	// reentrant says whether a transport may call Driver.Receive from inside Transport.Send. Only a transport that
	// delivers messages directly to another driver in the same program makes such calls. A microcontroller runs a
	// single driver, so this build leaves out the code for them, which would take 2 KB of flash.
	reentrant = false
)
