package nor_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// filled is a log with a record of each kind.
func filled(t *testing.T) *testLog {
	t.Helper()
	r := newTestLog(t, shape{flash.Options{Sectors: 5, SectorBytes: 2048, BlockBytes: 4}, 8, 64, 64, 64, 0}, always(0))
	r.do(founded())
	r.do(r.entries(1, "alpha", "beta", "gamma"))
	r.open()
	r.do(r.configured(1, members(2)))
	r.do(r.taken(2, "the state"))
	r.do(hardState(2, 1, 2))
	return r
}

// corrupt changes more bits at an address than a checksum corrects.
func (r *testLog) corrupt(at uint32) { r.device.FlipBits(int64(at), 0x33) }

func (r *testLog) lose(indexes ...raft.Index) {
	for _, index := range indexes {
		at, _ := r.Body(index)
		r.corrupt(at)
	}
	r.open()
}

func repairOf(index raft.Index, term raft.Term, text string) raft.Write {
	return raft.Write{Kind: raft.WriteRepair, Entries: []raft.Entry{{Index: index, Term: term, Data: []byte(text)}}}
}

func TestDamageIsReportedAsLongAsItsEntryIsInTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		write func(*testLog) raft.Write
		want  raft.Index
	}{
		"a compaction":               {func(r *testLog) raft.Write { return r.compaction(1) }, 3},
		"its repair":                 {func(*testLog) raft.Write { return repairOf(1, 1, "alpha") }, 3},
		"a repair with another term": {func(*testLog) raft.Write { return repairOf(1, 2, "alpha") }, 1},
		"a repair with other data":   {func(*testLog) raft.Write { return repairOf(1, 1, "Alpha") }, 1},
		"a repair of another kind": {func(*testLog) raft.Write {
			w := repairOf(1, 1, "alpha")
			w.Entries[0].Kind = raft.NoOp
			return w
		}, 1},
		"a repair of an entry far away": {func(*testLog) raft.Write { return repairOf(9, 1, "alpha") }, 1},
	} {
		r := filled(t)
		r.lose(1, 3)
		r.do(c.write(r))
		equal(t, "damaged after "+name, r.Room().Damaged, c.want)
		r.do(raft.Write{Kind: raft.WriteTruncate, Index: 3})
		equal(t, "damaged after "+name+" and a truncation", r.Room().Damaged, c.want%3)
		r.open()
		equal(t, "damaged after "+name+" and a restart", r.Room().Damaged, c.want%3)
	}
}

func TestASnapshotThatIsCorruptOrTooLargeIsNotLoaded(t *testing.T) {
	r := filled(t)
	equal(t, "bytes loaded into just enough", r.LoadSnapshot(make([]byte, 9)), 9)
	equal(t, "bytes loaded into too little", r.LoadSnapshot(make([]byte, 8)), 0)
	r.corrupt(uint32(strings.Index(contentsOf(t, r.device), "the state")))
	equal(t, "bytes loaded of a corrupt one", r.LoadSnapshot(make([]byte, 9)), 0)
	equal(t, "bytes of a chunk", len(r.Chunk(0, 9)), 0)
	_, code := r.Durable()
	equal(t, "the code", code, raft.StorageFailed)
	steps := r.device.Steps()
	equal(t, "a failed log has more to tidy", r.Maintain(), false)
	equal(t, "steps of the flash", r.device.Steps(), steps)
}

// An unreliable device fails one read.
type unreliable struct {
	*flash.Device
	failsIn int
}

func (u *unreliable) ReadAt(p []byte, at int64) (int, error) {
	if u.failsIn--; u.failsIn == -1 {
		return 0, errors.New("the bus fails")
	}
	return u.Device.ReadAt(p, at)
}

func TestAReadThatFailsWhileALogIsOpenedRefusesItAndLosesNothing(t *testing.T) {
	r := filled(t)
	want := describe(r)
	for reads := 0; ; reads += 1 + reads/40 {
		d := &unreliable{r.device.Clone(always(0)), reads}
		other := &testLog{tb: t, shape: r.shape}
		reason := other.tryOpenOn(d).Reason
		if d.failsIn >= 0 {
			return
		}
		equal(t, fmt.Sprintf("read %d fails: the reason", reads), reason, nor.Unreadable)
		other.openOn(d)
		equal(t, fmt.Sprintf("read %d has failed: the log", reads), describe(other), want)
	}
}

// forged is a copy of a log's flash on which the last record of a kind is changed, with right checksums.
func (r *testLog) forged(t *testing.T, kind byte, change func(header, body []byte)) *testLog {
	t.Helper()
	content := []byte(contentsOf(t, r.device))
	for at := len(content) - 64; at >= 0; at -= 4 {
		header := content[at : at+32]
		before := bytes.Clone(header)
		if seal(content, uint32(at)); !bytes.Equal(header, before) || header[7]&0x3f != kind {
			copy(header, before)
			continue
		}
		body := content[at+32:][:binary.LittleEndian.Uint16(header[4:])]
		change(header, body)
		binary.LittleEndian.PutUint32(header[8:], crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
		seal(content, uint32(at))
		other := &testLog{tb: t, shape: r.shape, device: flash.New(r.shape.Options, always(0))}
		other.device.Fill(0, content)
		return other
	}
	t.Fatalf("there is no record of kind %d", kind)
	return nil
}

func TestARecordThatNoLogWritesIsRefusedUnchanged(t *testing.T) {
	const sector, state, vote, piece, command = 1, 2, 3, 4, 6
	const base, last = 32, 16 // bytes before the end of a state
	r := filled(t)
	for name, c := range map[string]struct {
		kind   byte
		change func(header, body []byte)
		want   nor.Reason
	}{
		"nothing":                   {vote, func(_, _ []byte) {}, nor.Opened},
		"a later version":           {state, func(_, body []byte) { body[0]++ }, nor.OtherFormat},
		"version 0":                 {state, func(_, body []byte) { body[0] = 0 }, nor.OtherFormat},
		"other member slots":        {state, func(_, body []byte) { body[1]++ }, nor.OtherFormat},
		"a state of another size":   {vote, func(header, _ []byte) { header[7]-- }, nor.OtherFormat},
		"a shorter state":           {state, func(header, _ []byte) { header[4]-- }, nor.OtherFormat},
		"an end before the base":    {state, func(_, body []byte) { body[len(body)-base] = 5 }, nor.TooLittleMemory},
		"a base at the last index":  {state, func(_, body []byte) { copy(body[len(body)-base:], bytes.Repeat([]byte{0xff}, 8)) }, nor.TooLittleMemory},
		"indexes near overflow":     {state, func(_, body []byte) { body[len(body)-base+7], body[len(body)-last+7] = 0x80, 0x80 }, nor.TooLittleMemory},
		"an entry that is missing":  {state, func(_, body []byte) { body[len(body)-last]++ }, nor.EntryLost},
		"more entries than slots":   {state, func(_, body []byte) { body[len(body)-last] = 9 }, nor.TooLittleMemory},
		"an unknown kind":           {vote, func(header, _ []byte) { header[7] = 0x80 + 9 }, nor.RecordLost},
		"a vote of another size":    {piece, func(header, _ []byte) { header[7] = vote }, nor.RecordLost},
		"a gap in the numbers":      {vote, func(header, _ []byte) { header[0]++ }, nor.RecordLost},
		"a record beyond a sector":  {piece, func(header, _ []byte) { header[5] = 8 }, nor.RecordLost},
		"entry 0":                   {command, func(header, _ []byte) { header[12] = 0 }, nor.RecordLost},
		"an entry beyond the slots": {command, func(header, _ []byte) { header[12] = 9 }, nor.TooLittleMemory},
		"a piece beyond the slots":  {piece, func(header, _ []byte) { header[16] = 3 }, nor.TooLittleMemory},
		"a piece at another offset": {piece, func(header, _ []byte) { header[12]++ }, nor.SnapshotLost},
		"other bytes in a piece":    {piece, func(_, body []byte) { body[0]++ }, nor.SnapshotLost},
		"a sector after itself":     {sector, func(header, _ []byte) { header[12] = header[20] }, nor.SectorLost},
		"a sector that claims wear": {sector, func(header, _ []byte) { copy(header[20:], "\xff\xff\xff\xff") }, nor.SectorLost},
		"an unknown oldest sector":  {sector, func(header, _ []byte) { header[20], header[24] = 5, 3 }, nor.SectorLost},
		"another size and no chain": {sector, func(header, _ []byte) { header[4], header[12] = 8, 0 }, nor.OtherFormat},
		"a sector after none":       {sector, func(header, _ []byte) { header[12] = 0 }, nor.SectorLost},
		"a sector that is too long": {sector, func(header, _ []byte) { header[17] = 8 }, nor.SectorLost},
	} {
		other := r.forged(t, c.kind, c.change)
		if c.kind == sector { // the first was the copy at the sector's end
			other = other.forged(t, sector, func(header, _ []byte) { header[7] = 0 }).forged(t, sector, c.change)
		}
		before := contentsOf(t, other.device)
		equal(t, name, other.tryOpen().Reason, c.want)
		equal(t, name+": the flash is unchanged", contentsOf(t, other.device) == before, c.want != nor.Opened)
	}
}

func TestACorruptConfigurationOrNoteIsNotRead(t *testing.T) {
	r := filled(t)
	r.shape.userData = 8
	r.open()
	r.writeUserData("noted")
	r.corrupt(uint32(strings.Index(contentsOf(t, r.device), "noted")))
	equal(t, "there is user data", r.ReadUserData(make([]byte, 8)), false)
	r.lose(4)
	equal(t, "the last entry is damaged", r.Room().Damaged, 4)
	equal(t, "there is a configuration", r.Configuration(4, new(raft.Configuration)), false)
}

func TestAFlippedBitInTheFirstOrLastByteOfAnEntryIsCorrected(t *testing.T) {
	r := filled(t)
	first, _ := r.Body(1)
	second, size := r.Body(2)
	r.device.FlipBits(int64(first), 1)
	r.device.FlipBits(int64(second+size-1), 0x80)
	r.agree("with flipped bits")
}
