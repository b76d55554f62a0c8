package nor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// A claimed device reports other sizes than it has.
type claimed struct {
	*flash.Device
	size, sector, block int64
}

func (c *claimed) Size() int64           { return c.size }
func (c *claimed) EraseBlockSize() int64 { return c.sector }
func (c *claimed) WriteBlockSize() int64 { return c.block }

func TestADeviceOrAMemoryThatCannotHoldALogIsRefusedUnchanged(t *testing.T) {
	const bytesMax = 6796 - 48*raft.MaxMembers // a slot takes 8 bytes in four states and two configurations
	for name, c := range map[string]struct {
		change func(*claimed, *nor.Memory)
		want   nor.Reason
	}{
		"three sectors":           {func(_ *claimed, m *nor.Memory) { m.Sectors = m.Sectors[:3] }, nor.BadGeometry},
		"a smaller device":        {func(d *claimed, _ *nor.Memory) { d.size-- }, nor.BadGeometry},
		"more than 2 GiB":         {func(d *claimed, _ *nor.Memory) { d.size, d.sector = 1<<32, 1<<30 }, nor.BadGeometry},
		"2 GiB and no entries":    {func(d *claimed, m *nor.Memory) { d.size, d.sector, m.Entries = 1<<31, 1<<29, nil }, nor.TooLittleMemory},
		"empty sectors":           {func(d *claimed, _ *nor.Memory) { d.sector = 0 }, nor.BadGeometry},
		"odd sectors":             {func(d *claimed, _ *nor.Memory) { d.sector -= 16 }, nor.BadGeometry},
		"empty blocks":            {func(d *claimed, _ *nor.Memory) { d.block = 0 }, nor.BadGeometry},
		"blocks of 12":            {func(d *claimed, _ *nor.Memory) { d.block = 12 }, nor.BadGeometry},
		"blocks of 64":            {func(d *claimed, _ *nor.Memory) { d.block = 64 }, nor.BadGeometry},
		"no entries":              {func(_ *claimed, m *nor.Memory) { m.Entries = nil }, nor.TooLittleMemory},
		"one configuration":       {func(_ *claimed, m *nor.Memory) { m.Configurations = 1 }, nor.TooLittleMemory},
		"no pieces":               {func(_ *claimed, m *nor.Memory) { m.Pieces[1], m.SnapshotBytes = nil, 0 }, nor.TooLittleMemory},
		"too few pieces":          {func(_ *claimed, m *nor.Memory) { m.SnapshotBytes++ }, nor.TooLittleMemory},
		"the most bytes":          {func(_ *claimed, m *nor.Memory) { m.Bytes = bytesMax }, nor.Opened},
		"too many bytes":          {func(_ *claimed, m *nor.Memory) { m.Bytes = bytesMax + 1 }, nor.TooLittleFlash},
		"too much user data":      {func(_ *claimed, m *nor.Memory) { m.UserDataBytes = 2500 }, nor.TooLittleFlash},
		"a buffer of a sector":    {func(_ *claimed, m *nor.Memory) { m.Buffer = make([]byte, 4096) }, nor.TooLittleFlash},
		"just enough of it, else": {func(*claimed, *nor.Memory) {}, nor.Opened},
	} {
		d := &claimed{flash.New(small.Options, always(0)), 4 * 4096, 4096, 4}
		m := &nor.Memory{
			Sectors: make([]nor.Sector, 4), Entries: make([]nor.Address, 1), Bytes: 100, Configurations: 2,
			SnapshotBytes: 200, Pieces: [2][]nor.Address{make([]nor.Address, 2), make([]nor.Address, 2)}, Buffer: make([]byte, 100),
		}
		c.change(d, m)
		var log nor.Log
		equal(t, name, log.Open(d, m).Reason, c.want)
		if _, code := log.Durable(); c.want != nor.Opened {
			equal(t, name+": the code", code, raft.StorageFailed)
			equal(t, name+": steps of the flash", d.Steps(), 0)
		}
	}
}

func TestTheLargestLogThatAFlashAcceptsStaysWholeWithItsUserDataAsSectorsAreReused(t *testing.T) {
	s := shape{flash.Options{Sectors: 8, SectorBytes: 1024, BlockBytes: 4}, 16, 4000, 100, 100, 60}
	r := &testLog{tb: t, shape: s, device: flash.New(s.Options, always(0))}
	for r.tryOpen().Reason == nor.TooLittleFlash {
		r.shape.bytes -= 10
	}
	r = newTestLog(t, r.shape, always(0))
	r.do(founded())
	r.writeUserData(strings.Repeat("n", 60))
	for r.Room().Entries > 0 {
		r.do(r.entries(1, strings.Repeat("e", int(r.Room().Bytes))))
	}
	r.do(r.taken(1, strings.Repeat("s", 100)))
	for term := range raft.Term(400) {
		if r.do(hardState(term, 1, 0)); term%100 == 99 {
			r.open()
			r.agree(fmt.Sprint("in term ", term))
			equal(t, "the user data", r.userData(), strings.Repeat("n", 60))
		}
	}
}

func TestASnapshotArrivesOnlyIfItsChunksFit(t *testing.T) {
	for name, lengths := range map[string][]int{
		"at each limit":            {100, 0, 98, 1, 1},
		"larger than the buffer":   {101},
		"beyond the largest image": {100, 100, 1},
		"more chunks than pieces":  {1, 1, 1, 1, 1},
	} {
		r := newTestLog(t, small, always(0))
		r.do(founded())
		state := ""
		for _, length := range lengths {
			state += strings.Repeat("s", length)
		}
		s, offset := leaderSnapshot(9, 2, state), 0
		for _, length := range lengths {
			r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Offset: uint64(offset), Chunk: []byte(state[:length])})
			offset += length
		}
		equal(t, name+": intact", r.Intact(s), name == "at each limit")
		equal(t, name+": a snapshot beyond the limit is taken", r.TakeSnapshot(1, make([]byte, 201), new(raft.Snapshot)), false)
		r.open()
		r.agree(name)
	}
}
