//go:build flash

package main

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/drivers/smartfusion2"
	"github.com/driftless-raft/driftless/storage/nor"
)

// The log is in the NOR flash beside the processor, which outlives a loss of power.
var (
	log   nor.Log
	store nor.Memory

	sectors [flashSectors]nor.Sector
	places  [logEntries]nor.Address
	pieces  [2][statePieces]nor.Address
	piece   [pieceBytes]byte
)

type variable struct{}

// Store implements [embedded.Variable].
func (variable) Store() *nor.Log { return &log }

type logGlue = embedded.StoreIn[variable, *nor.Log]

const (
	flashSectors = 8 // of 64 KiB
	pieceBytes   = 128
	statePieces  = 2 * stateBytes / pieceBytes // received chunks are shorter
)

// openLog opens the log that the flash holds, or an empty one.
func openLog() {
	flash := smartfusion2.Flash{}
	if flash.Start() != nil {
		panic("there is no flash")
	}
	store = nor.Memory{
		Sectors: sectors[:], Entries: places[:], Bytes: logBytes, Configurations: configurations,
		SnapshotBytes: stateBytes, Buffer: piece[:],
	}
	store.Pieces[0], store.Pieces[1] = pieces[0][:], pieces[1][:]
	log.Open(flash, &store) // if this fails, the node refuses to start
}

// There is nothing to save, or to restore.
func save()       {}
func restore()    {}
func keep([]byte) {}
