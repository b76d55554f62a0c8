package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

const (
	requests     = 8
	applied      = 32
	appliedBytes = 64 // a command with its response
)

// The board's memory, all of it static. The log's is in flashlog.go or ramlog.go.
var (
	board    Board
	node     embedded.Node
	shell    embedded.Shell
	executor embedded.Executor
	output   embedded.Output
	program  Program

	frame        [FrameBytes]byte
	state        [StateBytes]byte
	requestSlots [requests]embedded.RequestSlot
	appliedSlots [applied]embedded.AppliedSlot
	appliedCells [applied * appliedBytes]byte

	deps        embedded.Dependencies
	buffers     embedded.Memory
	founders    raft.Configuration
	lastApplied uint32 // entries and snapshots at the last poll of the program's task
	status      embedded.Status
	lastRelays  uint16  // the machine's relay state at the last poll of the relay task
	networkID   raft.ID // the member ID that the network receives for; 0 if none
	random      uint64  // xorshift state for Jitter
)
