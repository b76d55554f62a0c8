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

var errChip = errors.New("the chip fails")

// A scripted device asks a function after each read and each write whether that fails.
type scripted struct {
	*flash.Device
	read, write func(p []byte, at int64) error
}

func (s scripted) ReadAt(p []byte, at int64) (int, error) {
	n, err := s.Device.ReadAt(p, at)
	if s.read != nil {
		err = errors.Join(err, s.read(p, at))
	}
	return n, err
}

func (s scripted) WriteAt(p []byte, at int64) (int, error) {
	n, err := s.Device.WriteAt(p, at)
	if s.write != nil {
		err = errors.Join(err, s.write(p, at))
	}
	return n, err
}

// failingAt fails the n-th access to an address, and leaves zeros in its buffer.
func failingAt(address uint32, n int) func([]byte, int64) error {
	return func(p []byte, at int64) error {
		if at != int64(address) {
			return nil
		}
		if n--; n != 0 {
			return nil
		}
		clear(p)
		return errChip
	}
}

// unprogram sets all bits of some bytes, as if they had never been programmed.
func (r *testLog) unprogram(at uint32, count int) {
	r.device.Fill(int64(at), bytes.Repeat([]byte{0xff}, count))
}

// addressOf is where a text is on the flash.
func (r *testLog) addressOf(t *testing.T, text string) uint32 {
	t.Helper()
	return uint32(strings.Index(contentsOf(t, r.device), text))
}

func crc(data []byte) uint32 { return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) }

// sealedFor gives a header the checksum that it would have at an address.
func sealedFor(header []byte, address uint32) []byte {
	binary.LittleEndian.PutUint32(header[28:], address)
	binary.LittleEndian.PutUint32(header[28:], crc(header[:32]))
	return header
}

func TestOnlyTheIntactHeaderOfASectorMakesAFlashALog(t *testing.T) {
	const sector, vote = 1, 3
	body := []byte("of a cluster")
	for name, c := range map[string]struct {
		kind      byte
		at, shift uint32
		sum       uint32
		want      nor.Reason
	}{
		"another sector size":        {sector, 1024, 0, crc(body), nor.OtherFormat},
		"a corrupt state":            {sector, 1024, 0, 0, nor.Opened},
		"another kind":               {vote, 1024, 0, crc(body), nor.Opened},
		"another kind at a boundary": {vote, 4096 - 32, 0, crc(body), nor.Opened},
		"the largest shift":          {sector, 0, 64, crc(body), nor.WrongOffset},
		"a shift of another kind":    {vote, 0, 1, crc(body), nor.Opened},
	} {
		header := make([]byte, 32)
		header[4], header[7], header[20] = byte(len(body)), c.kind, 1
		binary.LittleEndian.PutUint32(header[8:], c.sum)
		r := &testLog{tb: t, shape: small, device: flash.New(small.Options, always(0))}
		r.device.Fill(int64(c.at), append(sealedFor(header, c.at+c.shift*4096), body...))
		equal(t, name, r.tryOpen().Reason, c.want)
	}
}

func TestAHeaderOfTheNeighbouringAddressIsNotCorrected(t *testing.T) {
	r := filled(t)
	at, _ := r.Body(1)
	r.device.Fill(int64(at-32), sealedFor([]byte(contentsOf(t, r.device)[at-32:at]), at-32+1))
	_, _, _, found := r.Header(1)
	equal(t, "the entry is found", found, false)
}

func TestASectorWhoseHeadersReadWronglyOnceIsMissedWhereTheyAreNeeded(t *testing.T) {
	sound := filled(t)
	size := sound.shape.SectorBytes
	for _, c := range []struct {
		sector, read int64
		want         nor.Reason
	}{{1, 3, nor.SectorLost}, {1, 4, nor.SectorLost}, {2, 2, nor.Opened}, {2, 3, nor.Opened}, {2, 4, nor.SectorLost}, {2, 5, nor.SectorLost}} {
		r, reads := sound.copied(), int64(0)
		refusal := r.tryOpenOn(scripted{Device: r.device, read: func(p []byte, at int64) error {
			if at == c.sector*size {
				reads++
			}
			if reads == c.read && (at == c.sector*size || at == (c.sector+1)*size-32) {
				clear(p)
			}
			return nil
		}})
		equal(t, fmt.Sprintf("%+v", c), refusal.Reason, c.want)
	}
}

func TestASectorWithoutItsSecondHeaderHasNotBegun(t *testing.T) {
	r := filled(t)
	size := uint32(r.shape.SectorBytes)
	r.open()
	r.unprogram(3*size-64, 4) // the mark of the sector before
	r.unprogram(4*size-32, 32)
	r.corrupt(3*size + 40)
	r.open()
	equal(t, "the log", describe(r), describe(r.twin))

	empty := newTestLog(t, small, always(0))
	for range 2 * small.Sectors { // first starts that fail use no sector up
		for sector := range uint32(small.Sectors) {
			empty.unprogram((sector+1)*4096-32, 32)
		}
		empty.open()
	}
}

func TestAWriteWithoutItsMarkStaysDroppedOverRestarts(t *testing.T) {
	r := filled(t)
	w := r.entries(2, "1234", "5678")
	w.Number = r.stored().Written + 1
	r.Write(&w)
	content := contentsOf(t, r.device)
	equal(t, "only the last entry has a mark", strings.Contains(content, "1234\xff") && strings.Contains(content, "5678\x00"), true)
	r.unprogram(r.addressOf(t, "5678")+4, 4)
	for range 2 {
		r.open()
		r.agree("without the write")
	}
}

func TestALogIsReadWithTheBlockSizeThatItWasWrittenWith(t *testing.T) {
	for _, blocks := range [][2]int64{{1, 32}, {32, 4}, {4, 8}} {
		s := small
		s.BlockBytes = blocks[0]
		r := newTestLog(t, s, always(0))
		r.do(r.entries(1, "alpha", "beta"))
		r.do(hardState(2, 1, 1))
		content := contentsOf(t, r.device)
		r.shape.BlockBytes = blocks[1]
		r.device = flash.New(r.shape.Options, always(0))
		r.device.Fill(0, []byte(content))
		r.open()
		r.agree(fmt.Sprint("blocks of ", blocks))
	}
}

// With blocks of one byte, the record after an empty one is where the first would be with blocks of 32.
func TestTheSecondRecordOfASectorDoesNotTellItsBlockSize(t *testing.T) {
	s := small
	s.BlockBytes = 1
	sound := newTestLog(t, s, always(0))
	sound.do(sound.entries(1, ""))
	sound.do(hardState(2, 1, 1))
	at, _ := sound.Body(1)
	r, records := sound.copied(), []byte(contentsOf(t, sound.device)[at-32:][:33+41])
	r.unprogram(at-32, 33)
	equal(t, "without the first record", r.tryOpen(), nor.Refusal{Reason: nor.RecordLost, At: at - 32})

	sealedFor(records, at+1) // earlier releases left no gap after a failed attempt
	sealedFor(records[33:], at+34)
	sound.device.Fill(int64(at+1), records)
	sound.open()
	sound.agree("with the first record twice")
}

func TestARestartDiscardsAPartlyReceivedSnapshot(t *testing.T) {
	r := newTestLog(t, small, always(0))
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: leaderSnapshot(9, 2, "abandoned state"), Chunk: []byte("abandoned")})
	for range small.Sectors {
		r.open()
	}
	equal(t, "the chunk is on the flash", strings.Contains(contentsOf(t, r.device), "abandoned"), false)
}

func TestALogIsRefusedIfItsConfigurationsOrPiecesExceedTheMemory(t *testing.T) {
	r := filled(t)
	r.do(r.configured(2, members(3)))
	r.do(r.configured(2, members(4)))
	for _, c := range []struct {
		configurations, buffer uint32
		want                   nor.Reason
	}{{2, 9, nor.TooLittleMemory}, {3, 8, nor.SnapshotLost}, {3, 9, nor.Opened}} {
		equal(t, fmt.Sprintf("%+v", c), r.Open(r.device, &nor.Memory{
			Sectors: make([]nor.Sector, 5), Entries: make([]nor.Address, 8), Bytes: 64, Configurations: c.configurations,
			SnapshotBytes: 9, Pieces: [2][]nor.Address{make([]nor.Address, 2), make([]nor.Address, 2)}, Buffer: make([]byte, c.buffer),
		}).Reason, c.want)
	}
}

func TestALostSnapshotIsNamedByItsFirstPieceOrElseByTheLastEntry(t *testing.T) {
	const state, image = 2, 36 // bytes before the end of a state
	r := filled(t)
	last, _ := r.Body(4)
	other := r.forged(t, state, func(_, body []byte) { body[len(body)-image]++ })
	equal(t, "without pieces", other.tryOpen(), nor.Refusal{Reason: nor.SnapshotLost, At: last - 32})
	piece := r.addressOf(t, "the state")
	r.corrupt(piece)
	equal(t, "with a corrupt piece", r.tryOpen(), nor.Refusal{Reason: nor.SnapshotLost, At: piece - 32})
}

func TestAConfigurationOfAnotherSizeIsNotRead(t *testing.T) {
	const command, configuration = 6, 8
	r := filled(t).forged(t, command, func(header, _ []byte) { header[7] += configuration - command })
	r.open()
	equal(t, "there is a configuration", r.Configuration(3, new(raft.Configuration)), false)
}

func TestASectorWhoseHeadersDifferIsOfAnotherSize(t *testing.T) {
	const sector = 1
	for _, sequence := range []byte{1, 3} {
		r := filled(t).forged(t, sector, func(header, _ []byte) { header[20] = sequence })
		equal(t, "the reason", r.tryOpen().Reason, nor.OtherFormat)
	}
}

func TestAMissingPieceIsNotLookedForWhereTheMemoryHadOneBefore(t *testing.T) {
	const piece, elsewhere = 4, 1 << 30
	r := filled(t).forged(t, piece, func(header, _ []byte) { header[16] = 1 })
	equal(t, "the reason", r.Open(r.device, &nor.Memory{
		Sectors: make([]nor.Sector, 5), Entries: make([]nor.Address, 8), Bytes: 64, Configurations: 2,
		SnapshotBytes: 9, Pieces: [2][]nor.Address{{elsewhere, elsewhere}, {elsewhere, elsewhere}}, Buffer: make([]byte, 9),
	}).Reason, nor.SnapshotLost)
}

// Flash with error correction returns bytes together with an error.
func TestBytesThatComeWithAnErrorAreNotTakenForAShiftedLog(t *testing.T) {
	device := flash.New(flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4}, always(0))
	r := &testLog{tb: t, shape: small}
	failing := scripted{Device: device, read: func([]byte, int64) error { return errors.New("uncorrectable") }}
	want := r.tryOpenOn(failing)
	equal(t, "the reason", want.Reason, nor.Unreadable)
	r.openOn(shifted{device, 4096})
	equal(t, "the refusal", r.tryOpenOn(failing), want)
}

func TestASectorThatNamesNoPredecessorIsThePlaceOfTheRefusal(t *testing.T) {
	const sector = 1
	r := filled(t).forged(t, sector, func(header, _ []byte) { header[7] = 0 }).forged(t, sector, func(header, _ []byte) { header[12] = 0 })
	equal(t, "the refusal", r.tryOpen(), nor.Refusal{Reason: nor.SectorLost, At: 2 * uint32(r.shape.SectorBytes)})
}

func TestARefusalNamesTheSectorOrTheRecordAtWhichItArose(t *testing.T) {
	sound := filled(t)
	size := uint32(sound.shape.SectorBytes)
	at, _ := sound.Body(2)
	r := sound.copied()
	equal(t, "an unreadable entry", r.tryOpenOn(scripted{Device: r.device, read: failingAt(at-32, 2)}), nor.Refusal{Reason: nor.Unreadable, At: at - 32})
	r.device.Fill(int64(3*size-96), sealedFor(make([]byte, 32), 3*size-96))
	equal(t, "a header in the last place", r.tryOpen().Reason, nor.RecordLost)
	sound.open()
	sound.device.EraseBlocks(1, 1)
	equal(t, "without the oldest of three", sound.tryOpen(), nor.Refusal{Reason: nor.SectorLost, At: 2 * size})
}

func TestAHeaderThatComesWithAnErrorIsNotBelieved(t *testing.T) {
	r := filled(t)
	var err error
	r.openOn(scripted{Device: r.device, read: func([]byte, int64) error { return err }})
	err = errChip
	_, _, _, found := r.Header(1)
	equal(t, "the entry is found", found, false)
}

func TestAConfigurationOfAnotherIndexIsNotReturned(t *testing.T) {
	r := filled(t)
	var c raft.Configuration
	equal(t, "the intact configuration is found", r.Configuration(4, &c), true)
	at, _ := r.Body(4)
	header := []byte(contentsOf(t, r.device)[at-32 : at])
	header[12]++ // the index
	r.device.Fill(int64(at-32), sealedFor(header, at-32))
	equal(t, "the configuration is found", r.Configuration(4, &c), false)
}
