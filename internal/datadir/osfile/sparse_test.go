package osfile

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/driftless-raft/driftless/storage/wal"
)

// Where the data of a file ends is known, or said to be too late, but never too early: what is behind it is not read.
func TestBehindTheLastDataOfAFileThereAreOnlyZeros(t *testing.T) {
	const size = 1 << 20
	random := rand.New(rand.NewPCG(1, 2))
	for number := range uint64(20) {
		directory, err := Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		file := wal.File{Kind: wal.SegmentFile, Number: number + 1}
		operations := []wal.Operation{{Kind: wal.Create, File: file}, {Kind: wal.Allocate, File: file, Size: size}}
		last := uint64(0)
		for range number {
			at := random.Uint64N(size / 4096)
			last = max(last, at*4096+512)
			operations = append(operations, wal.Operation{Kind: wal.Write, File: file, Offset: at * 4096, Bytes: bytes.Repeat([]byte{7}, 512)})
		}
		for i := range operations {
			if err := directory.execute(&operations[i]); err != nil {
				t.Fatal(err)
			}
		}
		if err := directory.Settle(); err != nil {
			t.Fatal(err)
		}
		end, err := directory.Written(file)
		content := make([]byte, size)
		if _, unread := directory.ReadAt(file, content, 0); err != nil || unread != nil && !errors.Is(unread, io.EOF) {
			t.Fatal(err, unread)
		}
		if end < last || len(bytes.Trim(content[end:], "\x00")) > 0 {
			t.Errorf("the data ends at %d, and is said to end at %d", last, end)
		}
		if err := directory.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
