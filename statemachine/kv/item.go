package kv

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/driftless-raft/driftless/internal/digest"
)

// Item is a key with what is stored under it. Its bytes must not be changed. Key and value may share
// up to 10 KiB of memory with other items: copy them to keep them for long.
type Item struct {
	Key   string
	Value []byte
	// Revision is that of the change that stored the value; never 0.
	Revision uint64
}

const itemBytes = 14 // before its key

// appendItem appends an item as answers and snapshots hold it.
func appendItem(b []byte, item *Item) []byte {
	return append(append(appendItemHead(b, item), item.Key...), item.Value...)
}

func appendItemHead(b []byte, item *Item) []byte {
	b = binary.LittleEndian.AppendUint64(b, item.Revision)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(item.Key)))
	return binary.LittleEndian.AppendUint32(b, uint32(len(item.Value)))
}

// cutItem takes an item off the front of bytes, or returns false if they begin with
// none. The value is a part of the bytes.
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
	item.Value = slices.Clip(b[key : key+int(value)]) // an append must not overwrite the next item
	return item, b[key+int(value):], true
}

// A record is an item as appendItem writes it. The store keeps each item as one string: a key, a value and
// two headers of their own would take 70 bytes more.
type record string

// recordOf copies an item once.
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

// size is that of key and value.
func (r record) size() uint64 { return uint64(len(r) - itemBytes) }

func (r record) digest() uint64 { return digest.Of(bytesOfString(string(r))) }

func (r record) item() Item {
	key := r.key()
	return Item{Key: key, Value: bytesOfString(string(r[itemBytes+len(key):])), Revision: r.revision()}
}

// bytesOfString returns the bytes of a string without a copy: a value may have a megabyte, and any number of watchers.
func bytesOfString(s string) []byte {
	if s == "" {
		return []byte{}
	}
	return unsafe.Slice(unsafe.StringData(s), len(s))
}
