package nor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// reportedAs is a copy of a log's flash whose driver reports other sizes.
func (r *testLog) reportedAs(t *testing.T, o flash.Options) *testLog {
	t.Helper()
	other := &testLog{tb: t, shape: r.shape, device: flash.New(o, always(0))}
	other.device.Fill(0, []byte(contentsOf(t, r.device)))
	return other
}

func TestALogWithASkippedPlaceOpensWholeWithAnyBlockSize(t *testing.T) {
	for written := int64(1); written <= 32; written *= 2 {
		s := small
		s.BlockBytes = written
		r := newTestLog(t, s, always(0))
		r.do(founded())
		r.openOn(scripted{Device: r.device, write: func(_ []byte, at int64) error {
			if offset := at % s.SectorBytes; firstPlace(written) == offset {
				return errChip
			}
			return nil
		}})
		for _, text := range []string{"set a 72", "b", "", "the fourth"} {
			r.do(r.entries(1, text))
			for s.BlockBytes = 1; s.BlockBytes <= 32; s.BlockBytes *= 2 {
				other := r.reportedAs(t, s.Options)
				for start := range 2 { // the second finds the records in an older sector
					other.open()
					equal(t, fmt.Sprintf("blocks of %d, then %d, start %d", written, s.BlockBytes, start), describe(other), describe(r.twin))
				}
			}
		}
	}
}

// firstPlace is the offset of the body of a sector's first record.
func firstPlace(block int64) int64 {
	const state = 126 + 8*raft.MaxMembers
	return 32 + (state+2*block-1)/block*block + 32
}

func TestALogInItsFirstSectorIsNotTakenForAnEmptyFlash(t *testing.T) {
	r := newTestLog(t, shape{flash.Options{Sectors: 8, SectorBytes: 4096, BlockBytes: 4}, 8, 64, 64, 64, 0}, always(0))
	r.do(founded())
	r.do(r.entries(1, "alpha"))
	other := r.reportedAs(t, flash.Options{Sectors: 8, SectorBytes: 16384, BlockBytes: 4})
	equal(t, "with larger sectors", other.tryOpen().Reason, nor.OtherFormat)
	at, _ := r.Body(1)
	r.unprogram(at/4096*4096+4096-32, 32)
	equal(t, "without its second header", r.tryOpen().Reason, nor.OtherFormat)
}

func TestDamageToTheLastRecordsIsRefusedWhereNoPowerFailureLeavesIt(t *testing.T) {
	sound := newTestLog(t, small, always(0))
	for range 3 {
		sound.do(sound.entries(1, "set a 72"))
	}
	second, _ := sound.Body(2)
	last, _ := sound.Body(3)
	for name, spoil := range map[string]func(*testLog){
		"the last header":                      func(r *testLog) { r.corrupt(last - 20) },
		"the last two headers":                 func(r *testLog) { r.corrupt(second - 20); r.corrupt(last - 32) },
		"zeros from a header on":               func(r *testLog) { r.device.Fill(int64(second-32), make([]byte, 256)) },
		"zeros from within a header on":        func(r *testLog) { r.device.Fill(int64(second-16), make([]byte, 256)) },
		"a record before an interrupted write": func(r *testLog) { r.unprogram(second-32, 44); r.unprogram(last+8, 4) },
	} {
		r := sound.copied()
		spoil(r)
		equal(t, name, r.tryOpen().Reason, nor.RecordLost)
	}
}

// Smaller blocks have their marks in the same places here, so an unstable mark can make them yield one record more.
func TestAnUnstableLastCommitMarkIsNoDamage(t *testing.T) {
	for _, block := range []int64{4, 32} {
		s := small
		s.BlockBytes = block
		sound := newTestLog(t, s, always(0))
		for range 2 {
			sound.do(sound.entries(1, strings.Repeat("x", 32)))
		}
		body, size := sound.Body(2)
		for reads := range 1 << 7 { // a bit for each read of the mark
			r, left := sound.copied(), reads
			refusal := r.tryOpenOn(scripted{Device: r.device, read: func(p []byte, at int64) error {
				if len(p) == 1 && at == int64(body+size) {
					p[0], left = byte(-(left & 1)), left>>1
				}
				return nil
			}})
			if refusal.Reason != nor.Opened || r.stored().Last == 0 {
				t.Fatalf("blocks of %d, reads %07b: %v, %d entries", block, reads, refusal.Reason, r.stored().Last)
			}
			last := r.stored().Last
			r.open()
			equal(t, "the last entry at the next start", r.stored().Last, last)
		}
	}
}
