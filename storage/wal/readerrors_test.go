package wal_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/storage/wal"
)

// changedReads are files whose reads have another result.
type changedReads struct {
	wal.Files
	change func(file wal.File, into []byte, offset uint64) (int, error)
}

func (f changedReads) ReadAt(file wal.File, into []byte, offset uint64) (int, error) {
	return f.change(file, into, offset)
}

func TestAFailedReadThatWrapsEOFIsNotTheEndOfTheLog(t *testing.T) {
	r := fresh(t)
	r.do(founded())
	r.do(r.entries(1, "a"))
	_, from, _, _ := r.Body(1)
	r.do(r.entries(1, "b"))
	r.WriteEndMarker()
	r.drain()
	log, _, err := wal.Open(r.options, changedReads{r.disk, func(file wal.File, into []byte, offset uint64) (int, error) {
		if file.Kind != wal.SegmentFile || offset+uint64(len(into)) <= from {
			return r.disk.ReadAt(file, into, offset)
		}
		n, _ := r.disk.ReadAt(file, into[:from-min(from, offset)], offset)
		return n, fmt.Errorf("the connection has ended: %w", io.EOF)
	}}, r.disk)
	if err == nil {
		r.Log = log
		t.Fatalf("opened with %d of 2 durable entries", r.stored().Last)
	}
	damage(t, err)
}

// listedTwice are files whose listing repeats itself, as one in pages may.
type listedTwice struct{ wal.Files }

func (f listedTwice) List() ([]wal.File, error) {
	files, err := f.Files.List()
	return append(files, files...), err
}

func TestAFileThatIsListedTwiceCountsOnce(t *testing.T) {
	r := fresh(t)
	r.do(founded())
	r.do(r.entries(1, "a"))
	log, report, err := wal.Open(r.options, listedTwice{r.disk}, r.disk)
	if err != nil {
		t.Fatal(err)
	}
	r.Log = log
	equal(t, "last entry", r.stored().Last, 1)
	if segment, _, _, _ := r.Body(1); slices.Contains(report.Removed, segment) {
		t.Errorf("%v are removed", report.Removed)
	}
}

// io.ReaderAt allows that.
func TestAWholeReadMayReportTheEndOfTheFile(t *testing.T) {
	r := fresh(t)
	r.do(founded())
	r.do(r.entries(1, "a"))
	r.do(r.taken(1, "state"))
	log, _, err := wal.Open(r.options, changedReads{r.disk, func(file wal.File, into []byte, offset uint64) (int, error) {
		n, err := r.disk.ReadAt(file, into, offset)
		if size, _ := r.disk.Size(file); err == nil && offset+uint64(n) == size {
			err = io.EOF
		}
		return n, err
	}}, r.disk)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "snapshot", string(log.Chunk(0, 5)), "state")
}

func TestALastBatchWithUnreadableDataAndSecondHeaderIsKept(t *testing.T) {
	r := fresh(t)
	r.do(founded())
	r.do(r.entries(1, strings.Repeat("a", 512)))
	segment, body, _, _ := r.Body(1)
	var err error
	r.Log, _, err = wal.Open(r.options, changedReads{r.disk, func(file wal.File, into []byte, offset uint64) (int, error) {
		if file == segment && offset < body+1024 && offset+uint64(len(into)) > body {
			return 0, errors.New("input/output error")
		}
		return r.disk.ReadAt(file, into, offset)
	}}, r.disk)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "last entry", r.stored().Last, 1)
	equal(t, "damaged entry", r.Room().Damaged, 1)
}
