package wal_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// These tests are about recovery where one segment ends and the next begins.

var thirdSegment = wal.File{Kind: wal.SegmentFile, Number: 3}

const termsInASegment = 64

// withTerms is a log of so many batches of 1,024 bytes. An empty entry keeps all segments in use.
func withTerms(t *testing.T, count int) *rig {
	t.Helper()
	r := fresh(t)
	r.do(r.entries(1, ""))
	for range count - 1 {
		r.do(aTerm)
	}
	return r
}

// zeroed is a copy of a rig's disk with zeros in a part of a file.
func (r *rig) zeroed(file wal.File, offset, count uint64) *rig {
	other := r.copied()
	other.put(wal.Operation{Kind: wal.Write, File: file, Offset: offset, Bytes: make([]byte, count)})
	return other
}

// holding is a copy of a rig's disk on which a file has the given content.
func (r *rig) holding(file wal.File, content string) *rig {
	other := r.copied()
	other.put(wal.Operation{Kind: wal.Create, File: file})
	other.put(wal.Operation{Kind: wal.Write, File: file, Bytes: []byte(content)})
	return other
}

func laterVersion(header []byte) { header[8]++ }

func TestACheckpointThatDoesNotFollowFromTheLogIsRefused(t *testing.T) {
	const size, kind, cluster, base, end = 12, 56, 57, 158, 190 // offsets in a header
	one, two := withTerms(t, 2), withTerms(t, termsInASegment+1)
	const unknownEnd = "none, but log-0000000000000002 continues"
	for _, c := range []struct {
		r     *rig
		found string
	}{
		{one.forgedIn(firstSegment, 2, func(header []byte) { header[base]++ }), "a log that ends before it begins"},
		{one.forgedIn(firstSegment, 2, func(header []byte) { header[size] = kind }), "none"},
		{two.forgedIn(secondSegment, 1, func(header []byte) { header[cluster]++ }), "a checkpoint of another store"},
		{two.forgedIn(secondSegment, 1, func(header []byte) { header[size] = base }), unknownEnd},
		{two.forgedIn(secondSegment, 1, func(header []byte) { header[kind] = byte(raft.WriteChunk) }), unknownEnd},
		{two.forgedIn(secondSegment, 1, func(header []byte) { binary.LittleEndian.PutUint64(header[end:], 65535) }), "that the segment before ends at 65535"},
	} {
		if found := damage(t, c.r.tryOpen()).Found; !strings.HasPrefix(found, c.found) {
			t.Errorf("found is %q, want %q", found, c.found)
		}
	}
}

func TestALogWithAGapBeforeItsLastBatchIsRefusedWithThePlace(t *testing.T) {
	const segmentBytes = termsInASegment * 1024
	one, two, three := withTerms(t, 3), withTerms(t, termsInASegment+2), withTerms(t, 2*termsInASegment+2)
	three = three.zeroed(secondSegment, 0, segmentBytes)
	unreadable := func(file wal.File, offset uint64) *rig {
		r := one.copied()
		r.disk.FailReads(file, offset)
		return r
	}
	numbered := func(number uint64) *rig { return one.holding(wal.File{Kind: wal.SegmentFile, Number: number}, "x") }
	for _, c := range []struct {
		r       *rig
		segment uint64
		found   string
	}{
		{one.forged(laterVersion).zeroed(firstSegment, 1024, 1024), 1, "none, but a later batch at offset 2048"},
		{two.zeroed(secondSegment, 0, 1024), 2, "none, but a later batch at offset 1024"},
		{three.zeroed(thirdSegment, 0, 1024), 2, "none, but batches in " + thirdSegment.String()},
		{three.zeroed(thirdSegment, 1024, 1024), 2, "none, but batches in " + thirdSegment.String()},
		{unreadable(firstSegment, segmentBytes-1), 1, "a block that can't be read"},
		{unreadable(secondSegment, 0), 2, "a block that can't be read"},
		{one.holding(secondSegment, "DWAL"), 2, "the end of the file"},
		{written(t, true).holding(firstSegment, "\x00"), 1, "the end of the file"},
		{two.forgedIn(secondSegment, 2, func(header []byte) { header[40]++ }), 2, "another one"},
		{numbered(0), 2, "this name"},
		{numbered(1 << 31), 1 << 31, "a corrupt batch, and no earlier segment"},
	} {
		d := damage(t, c.r.tryOpen())
		equal(t, "found", d.Found, c.found)
		equal(t, c.found+": the segment", d.File.Number, c.segment)
		equal(t, c.found+": a restart is advised", strings.Contains(d.Error(), "restart the machine"), strings.Contains(c.found, "can't be read"))
	}
}

func TestASegmentThatBeginsWithALaterVersionIsRefusedByName(t *testing.T) {
	three := withTerms(t, 2*termsInASegment+1).forgedIn(thirdSegment, 1, laterVersion)
	all := three.forgedIn(secondSegment, termsInASegment, laterVersion).forgedIn(firstSegment, termsInASegment, laterVersion)
	for r, want := range map[*rig]wal.File{three: thirdSegment, three.holding(secondSegment, "\x00"): thirdSegment, all: firstSegment} {
		err := r.tryOpen()
		if e, is := errors.AsType[*wal.VersionError](err); !is || e.File != want {
			t.Errorf("got %v", err)
		}
	}
}

func TestDamageBeforeATornBatchThatBeginsASegmentIsRefused(t *testing.T) {
	r := withTerms(t, termsInASegment-2)
	for index := raft.Index(2); index <= 3; index++ {
		r.do(r.entries(2, "entry"))
		r.rot(index)
	}
	d := damage(t, r.tryOpen())
	equal(t, d.Found, d.File == secondSegment && strings.HasPrefix(d.Found, "a torn batch"), true)
}

func TestWhatACrashCanLeaveAfterTheLastBatchIsIgnored(t *testing.T) {
	r := withTerms(t, termsInASegment-1)
	begin, _ := r.lastBatch()
	var header []byte
	r.forged(func(last []byte) { header = bytes.Clone(last) })
	misdirected := r.zeroed(firstSegment, begin, 1024)
	misdirected.put(wal.Operation{Kind: wal.Write, File: firstSegment, Offset: begin + 1024, Bytes: header})
	tooLong := func(at int, value byte) *rig { // for the rest of the segment
		return r.forged(func(header []byte) { header[33], header[37], header[at] = 12, 8, value })
	}
	for name, other := range map[string]*rig{
		"a batch of another store":            tooLong(16, 99),
		"a batch of another segment":          tooLong(24, 99),
		"a batch of another offset":           tooLong(29, 0),
		"a later header whose sizes disagree": withTerms(t, termsInASegment).forged(func(header []byte) { header[37] = 2 }).zeroed(firstSegment, begin, 1024),
		"a header between two blocks":         r.forged(func(header []byte) { header[28] = 1 }),
		"a misdirected header":                misdirected,
		"a header of larger blocks":           r.forged(func(header []byte) { header[10], header[33] = 10, 8 }),
	} {
		other.open()
		equal(t, "writes before "+name, other.stored().Written, termsInASegment-2)
		other.drain()
		equal(t, "an end marker is needed after "+name, other.NeedsEndMarker(), true)
	}
	written(t, true).holding(secondSegment, string(make([]byte, 4096))).open() // a part of its space was reserved
}

func TestAHeaderThatEndsWithItsSegmentReplacesALostCopy(t *testing.T) {
	r := withTerms(t, termsInASegment-1)
	for range 512 - 56 {
		r.give(anIgnoredChunk)
	}
	r.Flush()
	r.drain()
	other := r.zeroed(firstSegment, (termsInASegment-1)*1024, 512)
	other.open()
	equal(t, "writes", other.stored().Written, r.stored().Written)
}

func TestABatchWithARepairStaysDurableThoughABodyRotsAndTheNextIsTorn(t *testing.T) {
	for _, rotten := range []raft.Index{3, 6} {
		r := written(t, true)
		body := r.bodies()[3]
		r.rot(3)
		r.reopen()
		r.give(r.entries(2, "delta"))
		r.do(raft.Write{Kind: raft.WriteRepair, Entries: []raft.Entry{{Index: 3, Term: 1, Data: []byte(body)}}})
		want := r.stored().Written
		r.do(r.entries(2, "torn"))
		r.rot(rotten)
		r.rot(7)
		for range 2 {
			r.reopen()
			equal(t, "damaged", r.Room().Damaged, rotten)
			equal(t, "writes", r.stored().Written, want)
		}
	}
}

// overstatedFiles claim a size for the first segment.
type overstatedFiles struct {
	wal.Files
	size uint64
}

func (f overstatedFiles) Size(file wal.File) (uint64, error) {
	if file == firstSegment {
		return f.size, nil
	}
	return f.Files.Size(file)
}

func TestASegmentMayEndBeforeItsSizeButNotExceedTwoGibibytes(t *testing.T) {
	r := written(t, true)
	_, body, _, _ := r.Body(5)
	r.disk.FailReads(firstSegment, body) // so it is read block by block
	_, report, err := wal.Open(r.options, overstatedFiles{r.disk, 128 << 10}, r.disk)
	if err != nil || fmt.Sprint(report.Damaged) != "[5]" {
		t.Errorf("got %+v, %v", report, err)
	}
	_, _, err = wal.Open(r.options, overstatedFiles{r.disk, 1<<31 + 1}, r.disk)
	equal(t, "expected", damage(t, err).Expected, "at most 2 GiB")
}

func TestBodiesAtAdjacentOffsetsOfTwoSegmentsAreReadFromBoth(t *testing.T) {
	r, into := withTerms(t, termsInASegment), make([]raft.Entry, 2)
	r.do(r.entries(1, "second"))
	equal(t, "entries read", r.Entries(1, 2, 100, into), 2)
	equal(t, "the body", string(into[1].Data), "second")
}

func TestACheckpointCountsAsARecordAndVersionZeroIsUnknown(t *testing.T) {
	err := withTerms(t, 1).forged(func(header []byte) {
		equal(t, "records", header[44], 2)
		header[8] = 0
	}).tryOpen()
	if _, is := errors.AsType[*wal.VersionError](err); !is {
		t.Errorf("got %v", err)
	}
}

func TestALaterSegmentThatWasCutAfterABatchIsRefused(t *testing.T) {
	r, batch := withTerms(t, termsInASegment+2), make([]byte, 1024)
	r.disk.ReadAt(secondSegment, batch, 0)
	equal(t, "found", damage(t, r.holding(secondSegment, string(batch)).tryOpen()).Found, "the end of the file")
}

func TestASegmentKeepsItsSizeWhenTheFirstBatchOfALargerOneIsTorn(t *testing.T) {
	r := withTerms(t, termsInASegment)
	r.options.SegmentBytes *= 2
	r.reopen()
	r.do(r.entries(1, "torn"))
	r.rot(2)
	r.reopen()
	equal(t, "an end marker is needed", r.NeedsEndMarker(), true)
	r.do(aTerm)
	size, _ := r.disk.Size(firstSegment)
	equal(t, "the size", size, termsInASegment*1024)
}
