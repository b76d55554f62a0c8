package nor_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
)

func TestASectorThatIsFullOfEntriesToItsLastByteIsRelocated(t *testing.T) {
	const size, overhead = 1024, 36 // of a sector and of a record
	r := newTestLog(t, shape{flash.Options{Sectors: 8, SectorBytes: size, BlockBytes: 4}, 8, 600, 8, 140, 0}, always(0))
	for rest := uint32(size); rest > 0; {
		length := rest - overhead
		if length > 140 {
			length = 100
		}
		r.do(r.entries(1, strings.Repeat("e", int(length))))
		at, _ := r.Body(r.stored().Last)
		rest = 2*size - 64 - (at + length + 4)
	}
	for term, begun := raft.Term(1), r.Sequence(); r.Sequence() < begun+8; term++ {
		r.do(hardState(term, 1, 0))
	}
	r.open()
	r.agree("after its relocation")
}

func TestAReadThatFailsDuringARelocationLosesNothing(t *testing.T) {
	r := aboutToRelocate(t, 4)
	at, _ := r.Body(1)
	r.tryOpenOn(scripted{Device: r.device, read: failingAt(at, 2)})
	r.open()
	r.agree("after the failure")
}

func TestASectorThatTakesNoRecordStaysAnEmptyPartOfTheLog(t *testing.T) {
	r, failures := filled(t), 0
	r.openOn(scripted{Device: r.device, write: func([]byte, int64) error {
		if failures == 0 {
			return nil
		}
		failures--
		return errChip
	}})
	before := r.Sequence()
	failures = 4
	r.do(hardState(3, 1, 2))
	equal(t, "sectors begun", r.Sequence()-before, 1)
	r.open()
	r.agree("after a restart")
}

// A restart may take such a sector for the newest or not, so it must be part of the log, and without writes.
func TestASectorWhoseSecondHeaderFailsIsFollowedByAnother(t *testing.T) {
	r := filled(t)
	before := r.Sequence()
	r.openOn(scripted{Device: r.device, write: failingAt(4*uint32(r.shape.SectorBytes)-32, 1)})
	equal(t, "sectors begun", r.Sequence()-before, 2)
}

// erasableFirst is a flash of which only the first sector can be erased.
type erasableFirst struct{ *flash.Device }

func (e erasableFirst) EraseBlocks(start, count int64) error {
	if start > 0 {
		return errChip
	}
	return e.Device.EraseBlocks(start, count)
}

func TestAnEmptyLogTriesEverySectorBeforeItIsWornOut(t *testing.T) {
	(&testLog{tb: t, shape: small}).openOn(erasableFirst{flash.New(small.Options, always(0))})
}

func TestAnEntryOutsideTheLogHasNoBodyAndIsNoFailure(t *testing.T) {
	r := filled(t)
	r.do(r.compaction(1))
	for _, index := range []raft.Index{1, 5} {
		at, size := r.Body(index)
		equal(t, "the place of the body", at+size, 0)
	}
	r.do(hardState(3, 1, 2))
}

func TestNothingIsReadFromBehindACorruptHeader(t *testing.T) {
	s := small
	s.buffer, s.snapshot, s.userData = 5, 10, 5
	r := newTestLog(t, s, always(0))
	r.do(r.entries(1, "a"))
	r.do(r.taken(1, "firstlater"))
	r.writeUserData("noted")
	r.corrupt(r.addressOf(t, "noted") - 8)
	r.corrupt(r.addressOf(t, "first") - 8)
	equal(t, "there is user data", r.ReadUserData(make([]byte, 5)), false)
	equal(t, "the chunk", string(r.Chunk(0, 5)), "")
}

func TestAPartOfASnapshotIsNeitherIntactNorInstalledWhateverItsDigest(t *testing.T) {
	r, s := newTestLog(t, small, always(0)), leaderSnapshot(9, 2, "first")
	s.Size = 10
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Chunk: []byte("first")})
	func() {
		defer func() { equal(t, "installing a part panics", recover() != nil, true) }()
		r.Write(&raft.Write{Number: 2, Kind: raft.WriteInstall, Snapshot: s})
	}()
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Offset: 5, Chunk: []byte("later")})
	r.corrupt(r.addressOf(t, "later"))
	equal(t, "intact without its last piece", r.Intact(s), false)
	r.do(raft.Write{Kind: raft.WriteInstall, Snapshot: s})
	equal(t, "bytes loaded", r.LoadSnapshot(make([]byte, 10)), 0)
}

func TestABodyOfAnotherSizeRepairsNothingThoughItsChecksumIsRight(t *testing.T) {
	colliding := func(text string) string { // all data that ends in its checksum has the same one
		return string(binary.LittleEndian.AppendUint32([]byte(text), crc([]byte(text))))
	}
	r := newTestLog(t, small, always(0))
	r.do(r.entries(1, colliding("a")))
	r.lose(1)
	r.do(repairOf(1, 1, colliding("bb")))
	equal(t, "damaged", r.Room().Damaged, 1)
}

func TestAChunkOutOfOrderIsIgnored(t *testing.T) {
	r, s := newTestLog(t, small, always(0)), leaderSnapshot(9, 2, "abc")
	for _, offset := range []uint64{0, 2, 1, 2} {
		r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Offset: offset, Chunk: []byte("abc")[offset:][:1]})
	}
	equal(t, "intact", r.Intact(s), true)
}

// A restart infers the block size from where a sector's records are. With some sizes, the place right after a
// failed attempt is that of the first record with larger blocks.
func TestASectorWhoseFirstRecordIsProgrammedAtTheSecondAttemptLosesNothing(t *testing.T) {
	for _, c := range []struct {
		block    int64
		restarts int // with five, the first record is a relocated one
	}{{1, 0}, {1, 5}, {4, 0}, {4, 5}} {
		for writes := range 12 {
			r := newTestLog(t, shape{flash.Options{Sectors: 8, SectorBytes: 2048, BlockBytes: c.block}, 8, 200, 64, 64, 0}, always(0))
			r.do(r.entries(1, ""))
			for range c.restarts {
				r.open()
			}
			r.openOn(&faulty{Device: r.device, failsIn: writes, fault: "is ignored"})
			r.do(r.entries(1, ""))
			r.do(hardState(2, 1, 1))
			r.open()
			equal(t, fmt.Sprintf("%+v, operation %d is ignored: the log is whole", c, writes), describe(r) == describe(r.twin), true)
		}
	}
}

func TestASnapshotThatWasNeverTakenPanicsThoughItIsEmpty(t *testing.T) {
	r := newTestLog(t, small, always(0))
	defer func() { equal(t, "it panics", recover() != nil, true) }()
	r.Write(&raft.Write{Number: 1, Kind: raft.WriteSnapshot, Snapshot: &raft.Snapshot{}})
}

func TestAWriteWhoseMarkIsReportedAsWeakIsMadeAgain(t *testing.T) {
	r := filled(t)
	r.openOn(scripted{Device: r.device, write: func(p []byte, at int64) error {
		if len(p) == 4 && p[0] == 0 && at == int64(r.addressOf(t, "weak"))+4 {
			return errChip
		}
		return nil
	}})
	r.do(r.entries(2, "weak"))
	equal(t, "copies", strings.Count(contentsOf(t, r.device), "weak"), 2)
}

func TestASectorThatCannotBeErasedIsNeitherProgrammedNorCountedAsUsed(t *testing.T) {
	r := newTestLog(t, shape{flash.Options{Sectors: 8, SectorBytes: 1024, BlockBytes: 4}, 8, 64, 8, 8, 0}, always(0))
	r.do(r.entries(1, "a"))
	r.open()
	r.open()
	r.openOn(&unerasable{r.device, 4})
	equal(t, "the sector", contentsOf(t, r.device)[4*1024:5*1024], strings.Repeat("\xff", 1024))
	equal(t, "nearly full with four sectors of six", r.NeedsCompaction(), false)
}

func TestAChunkIsReadThoughThePieceBeforeItIsCorrupt(t *testing.T) {
	s := small
	s.buffer, s.snapshot = 5, 10
	r := newTestLog(t, s, always(0))
	r.do(r.entries(1, "a"))
	r.do(r.taken(1, "firstlater"))
	r.corrupt(r.addressOf(t, "first"))
	equal(t, "the chunk", string(r.Chunk(5, 5)), "later")
}

func TestTidyingErasesTheNextSectorOnlyOnce(t *testing.T) {
	r := filled(t)
	r.Maintain()
	steps := r.device.Steps()
	r.Maintain()
	equal(t, "steps of the flash", r.device.Steps(), steps)
}

func TestASnapshotThatWasReplacedIsNotRelocated(t *testing.T) {
	r := filled(t)
	r.do(r.taken(3, "a later one"))
	for term, begun := raft.Term(3), r.Sequence(); r.Sequence() < begun+6; term++ {
		r.do(hardState(term, 1, 2))
	}
	equal(t, "it is on the flash", strings.Contains(contentsOf(t, r.device), "the state"), false)
}

func TestARecordWhoseHeaderIsProgrammedWithAWrongBitIsWrittenAgain(t *testing.T) {
	r := filled(t)
	r.openOn(scripted{Device: r.device, write: func(_ []byte, at int64) error {
		if at == int64(r.addressOf(t, "weak"))-32 {
			r.device.FlipBits(at, 1)
		}
		return nil
	}})
	r.do(r.entries(2, "weak"))
	equal(t, "copies", strings.Count(contentsOf(t, r.device), "weak"), 2)
}

func TestASnapshotWithAnotherDigestIsNotLoaded(t *testing.T) {
	r, s := newTestLog(t, small, always(0)), leaderSnapshot(9, 2, "state")
	r.do(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Chunk: []byte("other")})
	r.do(raft.Write{Kind: raft.WriteInstall, Snapshot: s})
	equal(t, "bytes loaded", r.LoadSnapshot(make([]byte, 5)), 0)
}

func TestTidyingEndsOnceEveryFreeSectorHasFailed(t *testing.T) {
	r := filled(t)
	d := &unerasable{r.device, 4}
	r.openOn(d)
	for _, d.sector = range []int64{4, 0} {
		r.Maintain()
	}
	equal(t, "there is more to do", r.Maintain(), false)
}
