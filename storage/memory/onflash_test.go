package memory_test

import (
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// onFlash is the log engine for flash, on a simulated one.
type onFlash struct {
	nor.Log
	tb     fataler
	device *flash.Device
}

func newFlash(tb fataler, choices flash.Choices) *onFlash {
	tb.Helper()
	s := &onFlash{tb: tb, device: flash.New(flash.Options{Sectors: 8, SectorBytes: 4096, BlockBytes: 4}, choices)}
	s.open()
	return s
}

func (s *onFlash) open() {
	s.tb.Helper()
	if refusal := s.Open(s.device, &nor.Memory{
		Sectors: make([]nor.Sector, 8),
		Entries: make([]nor.Address, entriesMax), Bytes: bytesMax, Configurations: configurationsMax,
		SnapshotBytes: snapshotBytesMax, Pieces: [2][]nor.Address{make([]nor.Address, snapshotBytesMax), make([]nor.Address, snapshotBytesMax)},
		Buffer: make([]byte, bytesMax),
	}); refusal != (nor.Refusal{}) {
		s.tb.Fatalf("%v at %d", refusal.Reason, refusal.At)
	}
}

func (s *onFlash) Write(w *raft.Write) {
	s.Log.Write(w)
	if faults := s.device.Faults(); len(faults) > 0 {
		s.tb.Fatal(faults)
	}
}

func (s *onFlash) SnapshotBytes() []byte {
	bytes := make([]byte, snapshotBytesMax)
	return bytes[:s.LoadSnapshot(bytes)]
}

func (s *onFlash) Crash() { s.open() }

func (s *onFlash) Wipe() {
	if err := s.device.EraseBlocks(0, 8); err != nil {
		s.tb.Fatal(err)
	}
	s.open()
}
