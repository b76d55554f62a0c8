package kv

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"github.com/driftless-raft/driftless/statemachine"
)

// The body of a snapshot has this layout, with little-endian numbers:
//
//	8 bytes  the store's revision
//	8 bytes  the number of items
//	8 + 8    in version 2: the clock, and the number of keys with a TTL
//	…        in version 2: an item for each of those keys, as in expiry.byKey
//	         for each item, in key order:
//	8 bytes    its revision
//	2 bytes    the length of its key
//	4 bytes    the length of its value
//	…          key and value
//
// The CRC-32C at the end of the frame serves as the snapshot's digest. Version 2 is written only while some key has a
// TTL.
var (
	format           = statemachine.Format{Name: [4]byte{'k', 'v', 's', 't'}, Version: 1}
	formatWithExpiry = statemachine.Format{Name: format.Name, Version: 2}
)

const storeBytes = 16

// head returns the format in which the view is saved, and the numbers that precede the first item.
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

// SnapshotBytes returns the number of bytes that [View.WriteTo] writes. It takes constant time.
func (v View) SnapshotBytes() uint64 { return statemachine.FrameBytes + v.bodyBytes() }

// WriteTo writes the view to w as a snapshot for [Store.Load] or [Store.LoadStream], and returns the number of bytes
// written. It streams the items through a small buffer, so it needs little memory. Equal views are written as equal
// bytes.
//
// WriteTo fails if w fails. It also fails if an item has changed in memory, through a hardware fault or a write to
// [Item.Value], so that the corrupt data does not get a valid checksum.
func (v View) WriteTo(w io.Writer) (int64, error) {
	format, head := v.head()
	return format.Write(w, v.bodyBytes(), func(to io.Writer) error {
		buffer := bufio.NewWriterSize(to, bufferBytes)
		// Flush returns any error of this write.
		_ = binary.Write(buffer, binary.LittleEndian, head)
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

// SnapshotBytes returns the number of bytes that [Store.Save] would write now. It takes constant time.
func (s *Store) SnapshotBytes() int { return state{s.view}.SnapshotBytes() }

// Save writes a snapshot of the store to into and returns its length, or 0 if into is too short. If an item has changed
// in memory, Save returns less than [Store.SnapshotBytes]. To write the same bytes to a stream, use [View.WriteTo].
func (s *Store) Save(into []byte) int { return state{s.view}.Save(into) }

// Freeze captures the current state, so that another goroutine can save it while further commands are applied. It is as
// cheap as [Store.View]. The result also implements [io.WriterTo].
func (s *Store) Freeze() statemachine.State { return frozenState{state{s.View()}, s} }

// A frozenState names its store, so that [statemachine.Freeze] can distinguish the store from a state machine that
// embeds it.
type frozenState struct {
	state
	store *Store
}

// Source returns the store.
func (f frozenState) Source() statemachine.Machine { return f.store }

// A state adapts a [View] to [statemachine.State].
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

// A buffer is a writer into a slice that is known to be long enough.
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
