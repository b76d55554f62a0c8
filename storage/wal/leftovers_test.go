package wal_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// These tests are about what recovery makes of bytes that are not, or no longer, part of the log.

// rot flips a bit in the body of an entry.
func (r *rig) rot(index raft.Index) {
	file, offset, _, _ := r.Body(index)
	r.disk.FlipBits(file, offset, 1)
}

func TestWhatIsTornIsReportedOnceAndErased(t *testing.T) {
	sound := written(t, false)
	_, end := sound.lastBatch()
	_, body, _, _ := sound.Body(5)
	for _, torn := range []wal.Operation{{File: firstSegment, Offset: body}, {File: firstSegment, Offset: end}, {File: secondSegment}} {
		r := sound.copied()
		torn.Kind, torn.Bytes = wal.Write, []byte("torn")
		r.put(torn)
		r.open()
		equal(t, "the torn file", r.report.Torn, torn.File)
		r.reopen()
		equal(t, "torn bytes after another restart", r.report.TornBytes, 0)
	}
}

func TestDamageInAnyEntryBeforeATornBatchOutlastsRestarts(t *testing.T) {
	for _, index := range []raft.Index{6, 7} {
		r := written(t, false)
		r.do(r.entries(2, "delta", "epsilon"))
		r.do(r.entries(2, "torn"))
		r.rot(index)
		r.rot(8)
		for range 2 {
			r.reopen()
			equal(t, "damaged", r.Room().Damaged, index)
		}
	}
}

func TestAnUnreadableHeaderDoesNotVouchForATornBody(t *testing.T) {
	sound := written(t, false)
	begin, end := sound.lastBatch()
	sound.rot(5)
	for _, at := range []uint64{begin, end - 1} {
		r := sound.copied()
		r.disk.FailReads(firstSegment, at)
		r.open()
		equal(t, "the last entry", r.stored().Last, 4)
	}
}

func TestAnEntryThatClaimsMoreThanItsBatchHoldsIsLost(t *testing.T) {
	r := written(t, false)
	_, body, _, _ := r.Body(5)
	other := r.forged(func(header []byte) { header[56+25] = 0x7f })
	other.disk.FailReads(firstSegment, body)
	other.open()
	equal(t, "damaged", other.Room().Damaged, 5)
}

func TestTheEndOfALongerBatchThatWasTornInThePlaceOfTheLastOneIsIgnored(t *testing.T) {
	r, longer := written(t, false), written(t, false)
	r.do(aTerm)
	longer.do(longer.entries(2, strings.Repeat("x", 2000)))
	_, end := longer.lastBatch()
	header := make([]byte, 512)
	longer.disk.ReadAt(firstSegment, header, end-512)
	r.put(wal.Operation{Kind: wal.Write, File: firstSegment, Offset: end - 512, Bytes: header})
	want := r.describe()
	r.open()
	equal(t, "the log", r.describe(), want)
}

func TestAnEntryThatLooksLikeAHeaderOfALaterVersionIsData(t *testing.T) {
	r := written(t, false)
	var data []byte
	r.forged(func(header []byte) { data = bytes.Clone(header) })
	data[8]++
	seal(data)
	r.do(r.entries(2, string(data)))
	begin, _ := r.lastBatch()
	r.disk.FlipBits(firstSegment, begin, 1)
	want := r.describe()
	r.open()
	equal(t, "the log", r.describe(), want)
}

func TestAFirstHeaderWithBlocksBeyondTheLimitIsNoHeader(t *testing.T) {
	for shift, want := range map[byte]uint64{8: 0, 13: 1, 14: 0} {
		r := fresh(t)
		r.do(aTerm)
		other := r.forged(func(header []byte) {
			header[10] = shift
			binary.LittleEndian.PutUint32(header[32:], 2<<shift)
		})
		other.open()
		equal(t, "writes", other.stored().Written, want)
	}
}

func TestALogThatDoesNotBeginWithACheckpointIsRefused(t *testing.T) {
	r := fresh(t)
	r.do(aTerm)
	other := r.forged(func(header []byte) { header[56], header[12] = byte(raft.WriteChunk), 56+1 })
	equal(t, "found", damage(t, other.tryOpen()).Found, "it before any checkpoint")
}

func TestALostLastBatchOfAnEarlierSegmentIsNamedByItsPlace(t *testing.T) {
	r := fresh(t)
	r.do(aTerm)
	r.nextSegment()
	at := uint64(r.options.SegmentBytes) - 1024
	r.put(wal.Operation{Kind: wal.Write, File: firstSegment, Offset: at, Bytes: make([]byte, 1024)})
	d := damage(t, r.tryOpen())
	equal(t, "the file", d.File, firstSegment)
	equal(t, "the offset", d.Offset, at)
}

func TestALogThatWasTruncatedIntoARemovedSegmentOpensAndRemovesThatSegmentAgain(t *testing.T) {
	r := written(t, false)
	r.nextSegment()
	r.nextSegment()
	r.do(raft.Write{Kind: raft.WriteTruncate, Index: 3})
	r.do(r.entries(3, "third", "fourth"))
	r.do(r.taken(3, "state"))
	r.do(r.compaction(3))
	r.idle()
	r.put(wal.Operation{Kind: wal.Create, File: firstSegment})
	want := r.describe()
	r.reopen()
	r.drain()
	equal(t, "the log", r.describe(), want)
	equal(t, "the first segment is there", slices.Contains(r.filesOf(wal.SegmentFile), firstSegment), false)
}

func TestADurableBatchThatExceedsTheCacheIsReadFromTheDisk(t *testing.T) {
	r := written(t, false)
	r.rot(5)
	equal(t, "entries read", r.Entries(5, 5, 100, make([]raft.Entry, 1)), 0)
}

func TestATornBatchIsErasedIfAnIntactOneFollowsTheDamage(t *testing.T) {
	r := written(t, true)
	r.do(r.entries(2, "torn"))
	r.rot(5)
	r.rot(6)
	r.reopen()
	r.reopen()
	equal(t, "torn bytes after another restart", r.report.TornBytes, 0)
}

func TestABodyThatBecomesUnreadableIsLostThoughItWasReadBefore(t *testing.T) {
	r := written(t, true)
	file, offset, _, _ := r.Body(5)
	for _, want := range []int{1, 0} {
		equal(t, "entries read", r.Entries(5, 5, 100, make([]raft.Entry, 1)), want)
		r.disk.FailReads(file, offset)
	}
}

func TestASnapshotThatIsLeftForLaterIsCheckedWhenItIsRead(t *testing.T) {
	r := written(t, true)
	r.disk.FlipBits(r.filesOf(wal.SnapshotFile)[0], 0, 1)
	r.options.SnapshotLater = true
	r.open()
	r.Chunk(0, 100)
	damage(t, r.Cause())
}

func TestAnIdentityFileWithAWrongMagicNumberIsWrittenAgain(t *testing.T) {
	r, magic := written(t, true), make([]byte, 4)
	for _, at := range []uint64{0, 8192} {
		r.put(wal.Operation{Kind: wal.Write, File: wal.File{Kind: wal.IdentityFile}, Offset: at, Bytes: []byte("d")})
	}
	r.open()
	r.drain()
	r.disk.ReadAt(wal.File{Kind: wal.IdentityFile}, magic, 0)
	equal(t, "the magic number", string(magic), "DWAM")
}

func TestAnIdentityWaitsWhileATornFirstBatchIsErased(t *testing.T) {
	r := fresh(t)
	r.drain()
	r = r.holding(firstSegment, "torn")
	r.open()
	r.do(founded())
}

func TestEitherCopyOfTheIdentityTellsOfAnotherStore(t *testing.T) {
	r, other, w := fresh(t), fresh(t), founded()
	r.do(w)
	w.Identity.Cluster++
	other.do(w)
	content := make([]byte, 8192+32)
	other.disk.ReadAt(markerFile, content, 0)
	for _, lost := range []uint64{0, 8192} {
		equal(t, "the file", damage(t, r.holding(markerFile, string(content)).zeroed(markerFile, lost, 32).tryOpen()).File, markerFile)
	}
}

func TestOpeningAnIntactLogOnlyReservesItsNextSegment(t *testing.T) {
	r := written(t, true)
	for r.open(); len(r.disk.Waiting()) > 0; r.step() {
		o := r.disk.Waiting()[0]
		equal(t, o.Kind.String(), o.Kind == wal.SyncDirectory || o.File == secondSegment, true)
	}
}

// flakyFiles fail the next read when they are asked to.
type flakyFiles struct {
	wal.Files
	fails bool
}

func (f *flakyFiles) ReadAt(file wal.File, into []byte, offset uint64) (int, error) {
	if f.fails {
		f.fails = false
		return 0, errDevice
	}
	return f.Files.ReadAt(file, into, offset)
}

func TestOneFailedReadOfTheSnapshotFailsTheLog(t *testing.T) {
	r := written(t, true)
	files := &flakyFiles{Files: r.disk}
	r.Log, _, _ = wal.Open(r.options, files, r.disk)
	files.fails = true
	r.Chunk(0, 5)
	damage(t, r.Cause())
}
