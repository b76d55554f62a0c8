package kv

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"github.com/driftless-raft/driftless/statemachine"
)

// The body of a snapshot, numbers little endian:
//
//	8 bytes  the store's revision
//	8 bytes  how many items there are
//	8 + 8    in version 2: the clock, and how many keys expire
//	…        in version 2: an item for each of those, as in expiry.byKey
//	         for each item, by rising key:
//	8 bytes    its revision
//	2 bytes    the length of its key
//	4 bytes    the length of its value
//	…          key and value
//
// The checksum at the end of the frame (CRC-32C) serves as its digest. Version 2 is written only while keys expire.
var (
	format           = statemachine.Format{Name: [4]byte{'k', 'v', 's', 't'}, Version: 1}
	formatWithExpiry = statemachine.Format{Name: format.Name, Version: 2}
)

const storeBytes = 16

// head returns the format of a view, and the numbers before its first item.
func (v View) head() (*statemachine.Format, []uint64) {
	if v.expiry.count == 0 {
		return &format, []uint64{v.revision, uint64(v.items)}
	}
	return &formatWithExpiry, []uint64{v.revision, uint64(v.items), v.expiry.clock, uint64(v.expiry.count)}
}

func (v View) bodyBytes() uint64 {
	bytes := storeBytes + itemBytes*uint64(v.items) + v.bytes
	if v.expiry.count > 0 {
		bytes += storeBytes + v.expiry.bytes
	}
	return bytes
}

// SnapshotBytes is how many bytes WriteTo writes.
func (v View) SnapshotBytes() uint64 { return statemachine.FrameBytes + v.bodyBytes() }

// WriteTo implements [io.WriterTo]: it writes the view as a snapshot, which
// [Store.Load] loads, without ever holding more of it than an item. Equal views are
// written as equal bytes. It fails if an item has changed in memory, so that the damage gets no valid checksum.
func (v View) WriteTo(w io.Writer) (int64, error) {
	format, head := v.head()
	return format.Write(w, v.bodyBytes(), func(to io.Writer) error {
		buffer := bufio.NewWriterSize(to, bufferBytes)
		_ = binary.Write(buffer, binary.LittleEndian, head) // Flush returns the error
		sum := uint64(0)
		for _, tree := range []*node{v.expiry.byKey, v.root} {
			tree.ascend("", "", func(r record) bool {
				sum += r.digest()
				_, err := buffer.WriteString(string(r))
				return err == nil
			})
		}
		if err := buffer.Flush(); err != nil || sum == v.digest+v.expiry.digest {
			return err
		}
		return errChangedInMemory
	})
}

var errChangedInMemory = errors.New("kv: an item has changed in memory, by a hardware fault or a write to an Item's Value: restart the server")

// bufferBytes is how much of a snapshot is written or read at a time.
const bufferBytes = 64 << 10

// SnapshotBytes implements [statemachine.Machine].
func (s *Store) SnapshotBytes() int { return state{s.view}.SnapshotBytes() }

// Save implements [statemachine.Machine]. [View.WriteTo] does the same to a stream.
func (s *Store) Save(into []byte) int { return state{s.view}.Save(into) }

// Freeze implements [statemachine.Freezer].
func (s *Store) Freeze() statemachine.State { return frozenState{state{s.View()}, s} }

// A frozenState knows its store, so that [statemachine.Freeze] can tell it from the state of a machine around the store.
type frozenState struct {
	state
	store *Store
}

// Source returns the store.
func (f frozenState) Source() statemachine.Machine { return f.store }

// A state is a view as machines save theirs.
type state struct{ view View }

// SnapshotBytes implements [statemachine.State].
func (s state) SnapshotBytes() int { return int(s.view.SnapshotBytes()) }

// Save implements [statemachine.State].
func (s state) Save(into []byte) int {
	if len(into) < s.SnapshotBytes() {
		return 0
	}
	n, _ := s.view.WriteTo(&buffer{into})
	return int(n)
}

// A buffer is a writer into memory of a length that is known to do.
type buffer struct{ rest []byte }

// Write implements [io.Writer].
func (b *buffer) Write(p []byte) (int, error) {
	n := copy(b.rest, p)
	b.rest = b.rest[n:]
	if n < len(p) {
		return n, errors.New("kv: the buffer is too short")
	}
	return n, nil
}

// WriteTo implements [io.WriterTo].
func (s state) WriteTo(w io.Writer) (int64, error) { return s.view.WriteTo(w) }
