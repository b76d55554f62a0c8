package kv

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/driftless-raft/driftless/internal/checksum"
)

// An Item is a key together with its value and revision.
//
// An Item from a [View] or an [Event] refers to the store's own memory, so you must not modify its Value. Its Key and
// Value may share up to 10 KiB of memory with other items, so copy them if you keep them for long.
type Item struct {
	// Key is the item's key, of 1 to [KeyBytesMax] bytes.
	Key string
	// Value is the value that is stored under Key, of up to [ValueBytesMax] bytes.
	Value []byte
	// Revision is the revision of the change that stored the value. It is never 0.
	Revision uint64
}

// itemBytes is the length of an encoded item's header, which holds the revision and the lengths of the key and the
// value.
const itemBytes = 14

// appendItem appends an item in the encoding that query results, transactions and snapshots share.
func appendItem(b []byte, item *Item) []byte {
	return append(append(appendItemHead(b, item), item.Key...), item.Value...)
}

func appendItemHead(b []byte, item *Item) []byte {
	b = binary.LittleEndian.AppendUint64(b, item.Revision)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(item.Key)))
	return binary.LittleEndian.AppendUint32(b, uint32(len(item.Value)))
}

// cutItem decodes the item at the start of b, and returns the bytes that follow it. It returns false if b does not
// begin with a whole item. The item's value shares its memory with b.
func cutItem(b []byte) (item Item, rest []byte, ok bool) {
	if len(b) < itemBytes {
		return Item{}, nil, false
	}
	item.Revision = binary.LittleEndian.Uint64(b)
	key, value := int(binary.LittleEndian.Uint16(b[8:])), uint64(binary.LittleEndian.Uint32(b[10:]))
	b = b[itemBytes:]
	if uint64(len(b)) < uint64(key)+value {
		return Item{}, nil, false
	}
	item.Key = string(b[:key])
	// The value is clipped, so that appending to it can't overwrite the next item.
	item.Value = slices.Clip(b[key : key+int(value)])
	return item, b[key+int(value):], true
}

// A record is an item in the encoding of appendItem. The store keeps each item as one string, because a separate key
// and value, each with its own header, would take 70 bytes more.
type record string

// recordOf encodes an item as a record, and copies its key and value only once.
func recordOf(item *Item) record {
	head := appendItemHead(make([]byte, 0, itemBytes), item)
	return asRecord(bytes.Join([][]byte{head, bytesOfString(item.Key), item.Value}, nil))
}

func (r record) key() string {
	length := int(r[8]) | int(r[9])<<8
	return string(r[itemBytes : itemBytes+length])
}

func (r record) revision() uint64 {
	low := uint64(r[0]) | uint64(r[1])<<8 | uint64(r[2])<<16 | uint64(r[3])<<24
	return low | uint64(r[4])<<32 | uint64(r[5])<<40 | uint64(r[6])<<48 | uint64(r[7])<<56
}

// size returns the total length of the key and the value.
func (r record) size() uint64 { return uint64(len(r) - itemBytes) }

func (r record) digest() uint64 { return checksum.Digest(bytesOfString(string(r))) }

func (r record) item() Item {
	key := r.key()
	return Item{Key: key, Value: bytesOfString(string(r[itemBytes+len(key):])), Revision: r.revision()}
}

// bytesOfString returns the bytes of a string without copying them, because a value may have a megabyte and any number
// of watchers. The bytes must not be modified.
func bytesOfString(s string) []byte {
	if s == "" {
		return []byte{}
	}
	return unsafe.Slice(unsafe.StringData(s), len(s))
}
