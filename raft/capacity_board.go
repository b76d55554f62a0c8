//go:build driftless_board || baremetal

package raft

// The capacities of microcontrollers. They and capacity_server.go are the only
// difference between the builds.
const (
	// MaxMembers is the number of member slots: voters, leaving voters and
	// learners together.
	MaxMembers = 7
	// MaxTermRuns is the number of runs of equal term the log of a node may hold
	// above its base.
	MaxTermRuns = 64
	// MaxBatch is the number of entries in one Append and in one proposal.
	MaxBatch = 8

	maxUncommitted = 8 // uncommitted batches of proposals
	maxInflight    = 3 // Appends to one peer that are not yet acknowledged
	maxWrites      = 3 // pending writes that are tracked separately
	maxHeld        = 8 // messages waiting for a write

	reentrant = false // no peer runs on the same board, and it would take 2 KB of flash
)
