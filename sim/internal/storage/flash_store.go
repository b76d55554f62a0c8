package storage

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/storage/nor"
)

// A flashStore runs the log for microcontrollers, storage/nor, on simulated flash. Every write is durable at once,
// unless the power fails during the write. The run's random decisions then determine what is left on the flash.
type flashStore struct {
	run    *runstate.RunState
	owner  *runstate.Process
	Device *flash.Device
	memory nor.Memory
	log    nor.Log
}

const (
	flashSectorBytes    = 16 << 10 // the smallest sector size; large commands or snapshots need larger sectors
	flashConfigurations = 8
)

// FlashBlockBytes is the smallest number of bytes that the flash can program.
const FlashBlockBytes = 4

// Draw implements [flash.Choices].
func (s *flashStore) Draw(bound uint64) uint64 { return s.run.Decisions.Draw(bound) }

// format creates an empty store on erased flash. It tries more and more sectors until the flash is large enough for the
// log.
func (s *flashStore) format() {
	o := &s.run.Options
	snapshotBytes := max(o.SnapshotBytes, machine.SnapshotBytesMax)
	// Each chunk of a received snapshot needs a piece, and servers that imitate the previous release send quarter-size
	// chunks.
	pieces := int(snapshotBytes/max(o.ChunkBytes/4, 1)) + 2
	s.memory = nor.Memory{
		Entries: make([]nor.Address, o.StoreEntries), Bytes: o.StoreBytes, Configurations: flashConfigurations,
		SnapshotBytes: snapshotBytes, Pieces: [2][]nor.Address{make([]nor.Address, pieces), make([]nor.Address, pieces)},
		Buffer: make([]byte, max(snapshotBytes, o.MaxMessageBytes, o.ChunkBytes)),
	}
	size := int64(flashSectorBytes)
	for size < 2*int64(len(s.memory.Buffer)) {
		size *= 2
	}
	for sectors := int64(4); ; sectors += 1 + sectors/16 {
		s.memory.Sectors = make([]nor.Sector, sectors)
		s.Device = flash.New(flash.Options{Sectors: sectors, SectorBytes: size, BlockBytes: FlashBlockBytes, PageBytes: 256}, s)
		refusal := s.log.Open(s.Device, &s.memory)
		if refusal.Reason == nor.TooLittleFlash {
			continue
		}
		if refusal.Reason != nor.Opened {
			s.run.Fail("store", "an erased flash of %d sectors is refused: %v", sectors, refusal.Reason)
		}
		return
	}
}

// cut decides at random whether the power fails during the next write, and reports the decision.
func (s *flashStore) cut() bool {
	if s.Draw(2) == 0 {
		return false
	}
	s.Device.CutAfter(s.Draw(1 << s.Draw(11)))
	return true
}

// crash simulates a power failure, recovers the log and checks the result. The power may fail while a sector is being
// erased for later use, and may fail repeatedly during recovery.
func (s *flashStore) crash(d *Disk) {
	run := s.run
	if !s.Device.Off() && s.Draw(4) == 3 {
		s.Device.CutAfter(s.Draw(flash.EraseSteps))
		s.log.Maintain()
	}
	for {
		if s.Device.Off() {
			run.Coverage[coverage.FlashPowerFailures]++
		}
		s.Device.PowerOn()
		if s.Draw(4) == 3 {
			s.Device.CutAfter(s.Draw(1 << s.Draw(12)))
		}
		refusal := s.log.Open(s.Device, &s.memory)
		if s.Device.Off() {
			continue
		}
		s.Device.PowerOn()
		if refusal.Reason != nor.Opened {
			run.Fail("store", "the flash of server %d is refused: %v, at %d", s.owner.ID, refusal.Reason, refusal.At)
			return
		}
		break
	}
	if number, _ := s.log.Durable(); number < d.Number {
		run.Fail("store", "the flash of server %d has kept %d writes, of which %d were acknowledged", s.owner.ID, number, d.Number)
	}
	if faults := s.Device.Faults(); len(faults) > 0 {
		run.Fail("store", "server %d misuses its flash: %s", s.owner.ID, faults[0])
	}
	s.findLostBodies(d)
}

// findLostBodies rebuilds Disk.LostBodies by reading the log's entries, because a crash may have undone a repair.
func (s *flashStore) findLostBodies(d *Disk) {
	var stored raft.Stored
	s.log.Stored(&stored)
	d.LostBodies = d.LostBodies[:0]
	for index := s.log.Room().Damaged; index != 0 && index <= stored.Last; index++ {
		if s.log.Entries(index, index, 0, s.run.Scratch[:1]) == 0 {
			d.LostBodies = append(d.LostBodies, index)
		}
	}
}

// CorruptBody corrupts the body of an entry, and checks that the log notices.
func (s *flashStore) CorruptBody(d *Disk, index raft.Index) {
	at, size := s.log.Body(index)
	// Flip two bits, because the log would correct a single flipped bit.
	s.Device.FlipBits(int64(at)+int64(s.Draw(uint64(size))), 3<<s.Draw(7))
	if s.log.Entries(index, index, 0, s.run.Scratch[:1]) != 0 || !slices.Contains(d.LostBodies, index) {
		s.run.Fail("store", "server %d reads the body of entry %d although it is corrupt", s.owner.ID, index)
	}
}
