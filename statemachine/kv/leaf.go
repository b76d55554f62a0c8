package kv

import (
	"encoding/binary"
	"slices"
	"sort"
	"unsafe"
)

// A leaf holds up to fanOut records in key order. Its small records share one allocation, called packed. With an
// allocation for each record, the garbage collector would take seconds to visit a few million keys, and requests would
// wait meanwhile.
//
// Bytes in packed never change, because views and callers refer to them. A new record is appended, and the record that
// it replaces stays until packed is full and the leaf is packed again. Only the store's copy of a leaf appends, so the
// copies in views can share the same memory.
type leaf struct {
	packed []byte
	large  []record
	count  int
	// slots has an element for each record: either its offset in packed, or largeSlot plus its index in large.
	slots [fanOut]uint16
}

const (
	// smallBytesMax is the length of the longest record that is stored in packed.
	smallBytesMax = 256
	// largeSlot is greater than any offset in packed.
	largeSlot = 1 << 15
)

// pack returns a leaf with the given records, and with spare bytes of capacity for further records.
func pack(records []record, spare int) leaf {
	l := leaf{count: len(records), packed: slices.Grow([]byte(nil), smallBytes(records)+spare)}
	for i, r := range records {
		l.slots[i] = l.add(r)
	}
	return l
}

// repack packs a leaf that is being changed, with an eighth of spare capacity. More would waste memory, and less would
// cause more frequent copying.
func repack(records []record) leaf { return pack(records, smallBytes(records)/8) }

func smallBytes(records []record) (bytes int) {
	for _, r := range records {
		if len(r) <= smallBytesMax {
			bytes += len(r)
		}
	}
	return bytes
}

// add stores a record and returns its slot. A small record is copied.
func (l *leaf) add(r record) uint16 {
	if len(r) > smallBytesMax {
		l.large = append(l.large, r)
		return largeSlot + uint16(len(l.large)-1)
	}
	l.packed = append(l.packed, r...)
	return uint16(len(l.packed) - len(r))
}

// at returns the record at a position, without a copy.
func (l *leaf) at(position int) record {
	slot := l.slots[position]
	if slot >= largeSlot {
		return l.large[slot-largeSlot]
	}
	rest := l.packed[slot:]
	return asRecord(rest[:itemBytes+int(binary.LittleEndian.Uint16(rest[8:]))+int(binary.LittleEndian.Uint32(rest[10:]))])
}

// asRecord converts bytes to a record without copying them. The bytes must not change while the record is in use.
func asRecord(b []byte) record { return record(unsafe.String(unsafe.SliceData(b), len(b))) }

// appendRecords appends all records in order.
func (l *leaf) appendRecords(to []record) []record {
	for i := range l.count {
		to = append(to, l.at(i))
	}
	return to
}

// position returns the position at which a key is or would be inserted, and reports whether the key exists.
func (l *leaf) position(key string) (at int, found bool) {
	at = sort.Search(l.count, func(i int) bool { return l.at(i).key() >= key })
	return at, at < l.count && l.at(at).key() == key
}

// hasRoomFor reports whether add can take a record without growing packed.
func (l *leaf) hasRoomFor(r record) bool {
	return len(r) > smallBytesMax || len(r) <= cap(l.packed)-len(l.packed)
}

// replace overwrites the record at a position with r, which has the same key.
func (l *leaf) replace(at int, r record) {
	switch slot := l.slots[at]; {
	case slot >= largeSlot && len(r) > smallBytesMax:
		l.large[slot-largeSlot] = r
	case slot < largeSlot && l.hasRoomFor(r):
		l.slots[at] = l.add(r)
	default:
		records := l.appendRecords(make([]record, 0, fanOut))
		records[at] = r
		*l = repack(records)
	}
}

// insert adds a record at a position. The leaf must have fewer than fanOut records.
func (l *leaf) insert(at int, r record) {
	if !l.hasRoomFor(r) {
		*l = repack(slices.Insert(l.appendRecords(make([]record, 0, fanOut)), at, r))
		return
	}
	copy(l.slots[at+1:], l.slots[at:l.count])
	l.slots[at] = l.add(r)
	l.count++
}

// delete removes a record, and frees its memory.
func (l *leaf) delete(at int) {
	*l = repack(slices.Delete(l.appendRecords(make([]record, 0, fanOut)), at, at+1))
}
