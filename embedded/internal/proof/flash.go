package proof

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

const (
	flashSectors     = 6
	flashSectorBytes = 2048
	flashEntries     = 24
	flashBytes       = 500
	flashSnapshot    = 200
	flashPieces      = 4
	flashBuffer      = 64
)

// flashState is a flash, a log on it, and what the log works in.
type flashState struct {
	log    nor.Log
	cells  [flashSectors * flashSectorBytes]byte
	steps  uint64 // until the power fails, 0 for never
	off    bool
	random random
	trace  digest

	memory   nor.Memory
	sectors  [flashSectors]nor.Sector
	entries  [flashEntries]nor.Address
	pieces   [2][flashPieces]nor.Address
	buffer   [flashBuffer]byte
	state    [flashSnapshot]byte
	stored   raft.Stored
	write    raft.Write
	snapshot raft.Snapshot
	change   raft.Configuration
	into     [4]raft.Entry
}

var flash flashState

// flashDevice emulates a flash that can lose power.
type flashDevice uint8

type flashError uint8

// Error implements error.
func (flashError) Error() string { return "there is no power" }

// ReadAt implements [nor.Device].
func (flashDevice) ReadAt(p []byte, at int64) (int, error) {
	if flash.off {
		return 0, flashError(0)
	}
	return copy(p, flash.cells[at:]), nil
}

// WriteAt implements [nor.Device].
func (flashDevice) WriteAt(p []byte, at int64) (int, error) {
	for i := range p {
		if flash.step() {
			return i, flashError(0)
		}
		flash.cells[at+int64(i)] &= p[i]
	}
	return len(p), nil
}

// Size implements [nor.Device].
func (flashDevice) Size() int64 { return flashSectors * flashSectorBytes }

// WriteBlockSize implements [nor.Device].
func (flashDevice) WriteBlockSize() int64 { return 4 }

// EraseBlockSize implements [nor.Device].
func (flashDevice) EraseBlockSize() int64 { return flashSectorBytes }

// EraseBlocks implements [nor.Device].
func (flashDevice) EraseBlocks(first, count int64) error {
	for i := first * flashSectorBytes; i < (first+count)*flashSectorBytes; i++ {
		if i%256 == 0 && flash.step() {
			return flashError(0)
		}
		flash.cells[i] = 0xff
	}
	return nil
}

// step reports whether the power has failed.
func (f *flashState) step() bool {
	if f.steps > 0 {
		f.steps--
		f.off = f.off || f.steps == 0
	}
	return f.off
}

// flashTrace writes to a log with random power failures, and hashes its
// contents after each. The flash is an array in which programming clears bits.
func flashTrace() digest {
	f := &flash
	f.trace, f.random, f.steps, f.off = newDigest, random(5), 0, false
	for i := range f.cells[:] {
		f.cells[i] = byte(f.random.next()) // of an earlier use
	}
	f.memory = nor.Memory{
		Sectors: f.sectors[:], Entries: f.entries[:], Bytes: flashBytes, Configurations: 4,
		SnapshotBytes: flashSnapshot, Buffer: f.buffer[:],
	}
	f.memory.Pieces[0], f.memory.Pieces[1] = f.pieces[0][:], f.pieces[1][:]
	f.open()
	f.snapshot = raft.Snapshot{}
	f.write = raft.Write{Kind: raft.WriteIdentity, Snapshot: &f.snapshot}
	f.write.Identity.Self.ID = 3
	f.submit()
	for range 1500 {
		f.writeRandom()
		if f.off || f.random.next()%64 == 0 {
			f.hashState()
			f.open()
			f.hashState()
		}
	}
	for _, b := range f.cells[:] {
		f.trace.add(uint64(b))
	}
	return f.trace
}

// open opens the log, in whose recovery the power may fail, too.
func (f *flashState) open() {
	for again := true; again; again = f.off {
		f.off, f.steps = false, f.random.next()%2*(f.random.next()%2000)
		refusal := f.log.Open(flashDevice(0), &f.memory)
		f.trace.add(uint64(refusal.Reason) | uint64(refusal.At)<<32)
		f.trace.add(uint64(len(refusal.Reason.String())))
	}
	f.steps = f.random.next() % 20000
}

// submit numbers and submits f.write.
func (f *flashState) submit() {
	f.log.Stored(&f.stored)
	f.write.Number = f.stored.Written + 1
	f.log.Write(&f.write)
	number, code := f.log.Durable()
	f.trace.add(number | uint64(code)<<56)
}

// writeRandom makes a random valid write.
func (f *flashState) writeRandom() {
	f.log.Stored(&f.stored)
	s, r := &f.stored, f.random.next()
	term := s.BaseTerm + raft.Term(s.Written/32) + 1
	f.write = raft.Write{Kind: raft.WriteHardState}
	switch above := max(s.Base, s.Snapshot.Index); r % 16 {
	case 0:
		f.write.HardState = raft.HardState{Term: term, Vote: raft.Member{ID: raft.ID(r >> 8 % 9)}, Commit: s.Last}
	case 1:
		f.write.Kind, f.write.Index = raft.WriteTruncate, above+1+raft.Index(r>>8)%(s.Last-above+1)
	case 2, 3:
		f.log.Maintain()
		if s.Last == above || !f.log.TakeSnapshot(s.Last, f.state[:r>>8%flashSnapshot], &f.snapshot) {
			return
		}
		f.snapshot.Term, _, _, _ = f.log.Header(s.Last)
		f.write.Kind, f.write.Snapshot = raft.WriteSnapshot, &f.snapshot
	case 4, 5:
		if s.Snapshot.Index <= s.Base {
			return
		}
		f.write.Kind, f.write.Index = raft.WriteCompact, min(s.Snapshot.Index, s.Last)
		f.write.Term, _, _, _ = f.log.Header(f.write.Index)
	case 6:
		f.receive(term, r>>8%flashBuffer)
		return
	default:
		f.append(term, r>>8)
		return
	}
	f.submit()
}

// receive stores a snapshot of a leader, and installs it at times.
func (f *flashState) receive(term raft.Term, size uint64) {
	f.snapshot = raft.Snapshot{Index: f.stored.Last + 7, Term: term, Size: size, Digest: 14695981039346656037}
	for _, b := range f.state[:size] {
		f.snapshot.Digest = (f.snapshot.Digest ^ uint64(b)) * 1099511628211
	}
	f.write = raft.Write{Kind: raft.WriteChunk, Snapshot: &f.snapshot, Chunk: f.state[:size]}
	f.submit()
	if f.log.Intact(&f.snapshot) && size%2 == 0 {
		f.write = raft.Write{Kind: raft.WriteInstall, Snapshot: &f.snapshot}
		f.submit()
	}
}

// append appends as many entries as there is room for, up to four.
func (f *flashState) append(term raft.Term, r uint64) {
	room := f.log.Room()
	count := min(uint64(room.Entries), 1+r%4)
	for i := range f.into[:count] {
		size := min(uint32(r>>8%30), room.Bytes)
		room.Bytes -= size
		f.into[i] = raft.Entry{Index: f.stored.Last + 1 + raft.Index(i), Term: term, Data: f.state[:size]}
		f.state[r%flashSnapshot]++
	}
	if count > 0 && r>>32%16 == 0 {
		e := &f.into[count-1]
		f.change.Members[0].ID = raft.ID(r)
		e.Kind, e.Data, e.Configuration = raft.ConfigurationChange, nil, &f.change
	}
	f.write = raft.Write{Kind: raft.WriteEntries, Entries: f.into[:count]}
	f.submit()
}

// hashState adds the log's contents to the trace.
func (f *flashState) hashState() {
	f.log.Stored(&f.stored)
	f.trace.add(f.stored.Written)
	f.trace.add(uint64(f.stored.HardState.Term))
	f.trace.add(uint64(f.log.Room().Entries))
	for i := f.stored.Base + 1; i <= f.stored.Last; i++ {
		term, kind, size, _ := f.log.Header(i)
		f.trace.add(uint64(term) | uint64(kind)<<32 | uint64(size)<<40)
		for j := range f.into[:f.log.Entries(i, i, 0, f.into[:])] {
			f.trace.addFrame(f.into[j].Data)
		}
		if f.log.Configuration(i, &f.change) {
			f.trace.add(uint64(f.change.Members[0].ID))
		}
	}
	f.trace.addFrame(f.log.Chunk(3, flashBuffer))
	f.trace.add(uint64(f.log.LoadSnapshot(f.state[:])))
}
