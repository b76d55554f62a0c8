package kv

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/driftless-raft/driftless/statemachine"
)

// The body of a snapshot, numbers little endian:
//
//	8 bytes  the store's revision
//	8 bytes  how many items there are
//	         for each, by rising key:
//	8 bytes    its revision
//	2 bytes    the length of its key
//	4 bytes    the length of its value
//	…          key and value
//
// The checksum at the end of the frame (CRC-32C) serves as its digest.
var format = statemachine.Format{Name: [4]byte{'k', 'v', 's', 't'}, Version: 1}

const storeBytes = 16

func (v View) bodyBytes() uint64 { return storeBytes + itemBytes*uint64(v.items) + v.bytes }

// SnapshotBytes is how many bytes WriteTo writes.
func (v View) SnapshotBytes() uint64 { return statemachine.FrameBytes + v.bodyBytes() }

// WriteTo implements [io.WriterTo]: it writes the view as a snapshot, which
// [Store.Load] loads, without ever holding more of it than an item. Equal views are
// written as equal bytes. It fails if an item has changed in memory, so that the damage gets no valid checksum.
func (v View) WriteTo(w io.Writer) (int64, error) {
	return format.Write(w, v.bodyBytes(), func(to io.Writer) error {
		buffer := bufio.NewWriterSize(to, bufferBytes)
		head := binary.LittleEndian.AppendUint64(nil, v.revision)
		_, _ = buffer.Write(binary.LittleEndian.AppendUint64(head, uint64(v.items))) // Flush returns the error
		sum := uint64(0)
		v.root.ascend("", "", func(r record) bool {
			sum += r.digest()
			_, err := buffer.WriteString(string(r))
			return err == nil
		})
		if err := buffer.Flush(); err != nil || sum == v.digest {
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

// Load implements [statemachine.Machine]. It restores the store from a snapshot, and keeps nothing of the bytes.
func (s *Store) Load(from []byte) statemachine.Damage { return s.LoadStream(bytes.NewReader(from)) }

// LoadStream is Load of what a stream holds, read piece by piece. Nothing is changed if there is damage. A program that
// has a Store in a machine of its own calls it from that machine's [statemachine.StreamLoader].
func (s *Store) LoadStream(from io.Reader) statemachine.Damage {
	var loaded View
	damage := format.Read(from, func(_ uint32, body io.Reader) (damage statemachine.Damage) {
		loaded, damage = read(bufio.NewReaderSize(body, bufferBytes), s.epoch.Load())
		return damage
	})
	if damage == statemachine.Intact {
		s.view = loaded
		s.history.restartAfter(s.view.revision)
	}
	return damage
}

// read reads the body of a snapshot, into nodes of an epoch.
func read(from *bufio.Reader, epoch uint64) (View, statemachine.Damage) {
	var head [storeBytes]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return View{}, statemachine.Truncated
	}
	v, count := View{revision: binary.LittleEndian.Uint64(head[:])}, binary.LittleEndian.Uint64(head[8:])
	records := builder{epoch: epoch}
	for uint64(v.items) < count {
		lengths, err := from.Peek(itemBytes)
		if err != nil {
			return View{}, statemachine.Truncated
		}
		key, value := int(binary.LittleEndian.Uint16(lengths[8:])), int64(binary.LittleEndian.Uint32(lengths[10:]))
		if key > KeyBytesMax || value > ValueBytesMax {
			return View{}, statemachine.Contradictory
		}
		item := records.allocate(itemBytes + key + int(value))
		if _, err := io.ReadFull(from, item); err != nil {
			return View{}, statemachine.Truncated
		}
		r := asRecord(item)
		if r.revision() == 0 || r.revision() > v.revision || !records.add(r) {
			return View{}, statemachine.Contradictory
		}
		v.items++
		v.bytes += r.size()
		v.digest += r.digest()
	}
	if _, err := from.Peek(1); err == nil {
		return View{}, statemachine.Truncated
	}
	v.root = records.tree()
	return v, statemachine.Intact
}
