package storage

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/flash"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/storage/nor"
)

// A flashStore is the log engine that boards run on, on a simulated flash. Its writes are
// durable at once, but for one in the midst of which the power fails. The run decides what
// the flash does then.
type flashStore struct {
	run    *runstate.RunState
	owner  *runstate.Process
	Device *flash.Device
	memory nor.Memory
	log    nor.Log
}

const (
	flashSectorBytes    = 16 << 10 // or more, for larger pieces of a custom workload's snapshots
	flashConfigurations = 8
)

// FlashBlockBytes is what a flash writes at once.
const FlashBlockBytes = 4

// Draw implements [flash.Choices].
func (f *flashStore) Draw(bound uint64) uint64 { return f.run.Decisions.Draw(bound) }

// format begins an empty store on an erased flash, of as many sectors as it needs.
func (f *flashStore) format() {
	o := &f.run.Options
	snapshotBytes := max(o.SnapshotBytes, machine.SnapshotBytesMax)
	pieces := int(snapshotBytes/max(o.ChunkBytes/4, 1)) + 2 // earlier releases send smaller chunks
	f.memory = nor.Memory{
		Entries: make([]nor.Address, o.StoreEntries), Bytes: o.StoreBytes, Configurations: flashConfigurations,
		SnapshotBytes: snapshotBytes, Pieces: [2][]nor.Address{make([]nor.Address, pieces), make([]nor.Address, pieces)},
		Buffer: make([]byte, max(snapshotBytes, o.MaxMessageBytes, o.ChunkBytes)),
	}
	size := int64(flashSectorBytes)
	for size < 2*int64(len(f.memory.Buffer)) {
		size *= 2
	}
	for sectors := int64(4); ; sectors += 1 + sectors/16 {
		f.memory.Sectors = make([]nor.Sector, sectors)
		f.Device = flash.New(flash.Options{Sectors: sectors, SectorBytes: size, BlockBytes: FlashBlockBytes, PageBytes: 256}, f)
		refusal := f.log.Open(f.Device, &f.memory)
		if refusal.Reason == nor.TooLittleFlash {
			continue
		}
		if refusal.Reason != nor.Opened {
			f.run.Fail("store", "an erased flash of %d sectors is refused: %v", sectors, refusal.Reason)
		}
		return
	}
}

// cut has the power fail in the midst of the next write, or not.
func (f *flashStore) cut() bool {
	if f.Draw(2) == 0 {
		return false
	}
	f.Device.CutAfter(f.Draw(1 << f.Draw(11)))
	return true
}

// crash opens what is left when the power comes back. It may have failed while a sector
// was erased ahead of need, and may fail again and again while the log recovers.
func (f *flashStore) crash(d *Disk) {
	w := f.run
	if !f.Device.Off() && f.Draw(4) == 3 {
		f.Device.CutAfter(f.Draw(flash.EraseSteps))
		f.log.Tidy()
	}
	for {
		if f.Device.Off() {
			w.Coverage[coverage.FlashPowerFailures]++
		}
		f.Device.PowerOn()
		if f.Draw(4) == 3 {
			f.Device.CutAfter(f.Draw(1 << f.Draw(12)))
		}
		refusal := f.log.Open(f.Device, &f.memory)
		if f.Device.Off() {
			continue
		}
		f.Device.PowerOn()
		if refusal.Reason != nor.Opened {
			w.Fail("store", "the flash of server %d is refused: %v, at %d", f.owner.ID, refusal.Reason, refusal.At)
			return
		}
		break
	}
	if number, _ := f.log.Durable(); number < d.Number {
		w.Fail("store", "the flash of server %d has kept %d writes, of which %d were acknowledged", f.owner.ID, number, d.Number)
	}
	if faults := f.Device.Faults(); len(faults) > 0 {
		w.Fail("store", "server %d misuses its flash: %s", f.owner.ID, faults[0])
	}
	f.findLostBodies(d)
}

// findLostBodies rebuilds the list of lost bodies, because a crash may have undone a repair.
func (f *flashStore) findLostBodies(d *Disk) {
	var stored raft.Stored
	f.log.Stored(&stored)
	d.LostBodies = d.LostBodies[:0]
	for index := f.log.Room().Damaged; index != 0 && index <= stored.Last; index++ {
		if f.log.Entries(index, index, 0, f.run.Scratch[:1]) == 0 {
			d.LostBodies = append(d.LostBodies, index)
		}
	}
}

// CorruptBody corrupts the body of an entry, and checks that the log notices.
func (f *flashStore) CorruptBody(d *Disk, index raft.Index) {
	at, size := f.log.Body(index)
	f.Device.FlipBits(int64(at)+int64(f.Draw(uint64(size))), 3<<f.Draw(7)) // a single bit would be corrected
	if f.log.Entries(index, index, 0, f.run.Scratch[:1]) != 0 || !slices.Contains(d.LostBodies, index) {
		f.run.Fail("store", "server %d reads the body of entry %d although it has rotted", f.owner.ID, index)
	}
}
