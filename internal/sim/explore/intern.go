package explore

import (
	"encoding/binary"
	"math/bits"
	"unsafe"
)

// mix hashes two words, as wyhash does: it multiplies them, and XORs the two halves of the 128-bit product.
func mix(a, b uint64) uint64 {
	high, low := bits.Mul64(a^0xa0761d6478bd642f, b^0xe7037ed1a0b428db)
	return high ^ low
}

// hashBytes returns a 64-bit hash of b.
func hashBytes(b []byte) uint64 {
	h := uint64(len(b))
	for ; len(b) >= 8; b = b[8:] {
		h = mix(h, binary.LittleEndian.Uint64(b))
	}
	var tail [8]byte
	copy(tail[:], b)
	return mix(h, binary.LittleEndian.Uint64(tail[:]))
}

// fingerprint returns a 96-bit hash of a cluster's state.
func fingerprint(words []uint32) (low uint64, high uint32) {
	a := uint64(0x8bb84b93962eacc9)
	b := uint64(0x2d358dccaa6c78a5)
	for ; len(words) >= 2; words = words[2:] {
		w := uint64(words[0]) | uint64(words[1])<<32
		a = mix(a, w)
		b = mix(b^w, 0x4d5a2da51de1aa47)
	}
	if len(words) == 1 {
		a = mix(a, uint64(words[0]))
		b = mix(b^uint64(words[0]), 0x4d5a2da51de1aa47)
	}
	return mix(a, b), uint32(b>>32) ^ uint32(b)
}

// A slab is a list that grows in chunks, so that its elements are never copied and pointers to them stay valid.
type slab[T any] struct {
	chunks [][]T
	length int
}

const slabChunk = 1 << 14

func (s *slab[T]) at(i int) *T { return &s.chunks[i/slabChunk][i%slabChunk] }

func (s *slab[T]) push(t T) {
	if s.length == len(s.chunks)*slabChunk {
		s.chunks = append(s.chunks, make([]T, slabChunk))
	}
	*s.at(s.length) = t
	s.length++
}

func (s *slab[T]) bytes() uint64 {
	var t T
	return uint64(len(s.chunks)) * slabChunk * uint64(unsafe.Sizeof(t))
}

// An interner assigns IDs to byte strings, from 1, in order of first use. The empty
// string has ID 0.
type interner struct {
	table []uint32 // a hash table of IDs, with open addressing
	items slab[item]
	arena []byte // the free part of the latest block of memory, into which new strings are copied
	held  uint64 // the total size of all allocations for strings, in bytes
}

type item struct {
	hash  uint64
	bytes []byte
}

const arenaPiece = 1 << 18

// intern returns the ID of b, and whether the ID is new. It keeps a copy of b.
func (in *interner) intern(b []byte) (uint32, bool) {
	if len(b) == 0 {
		return 0, false
	}
	if 3*in.items.length >= 2*len(in.table) {
		in.grow()
	}
	hash := hashBytes(b)
	mask := uint64(len(in.table) - 1)
	for at := hash & mask; ; at = (at + 1) & mask {
		id := in.table[at]
		if id == 0 {
			in.items.push(item{hash, in.keep(b)})
			in.table[at] = uint32(in.items.length)
			return uint32(in.items.length), true
		}
		if known := in.items.at(int(id - 1)); known.hash == hash && string(known.bytes) == string(b) {
			return id, false
		}
	}
}

// of returns the string that has the given ID.
func (in *interner) of(id uint32) []byte {
	if id == 0 {
		return nil
	}
	return in.items.at(int(id - 1)).bytes
}

// keep copies b into the arena, and returns the copy.
func (in *interner) keep(b []byte) []byte {
	if len(in.arena) < len(b) {
		in.arena = make([]byte, max(arenaPiece, len(b)))
		in.held += uint64(len(in.arena))
	}
	kept := in.arena[:len(b):len(b)]
	in.arena = in.arena[len(b):]
	copy(kept, b)
	return kept
}

func (in *interner) grow() {
	in.table = make([]uint32, max(1024, 2*len(in.table)))
	mask := uint64(len(in.table) - 1)
	for id := 1; id <= in.items.length; id++ {
		at := in.items.at(id-1).hash & mask
		for in.table[at] != 0 {
			at = (at + 1) & mask
		}
		in.table[at] = uint32(id)
	}
}

func (in *interner) bytes() uint64 { return 4*uint64(len(in.table)) + in.items.bytes() + in.held }

// An intMap is a hash table with open addressing. A key must not be zero, because zero marks an empty cell. A value
// must not be zero, because get returns zero for a missing key.
type intMap struct {
	keys   []uint64
	values []uint32
	count  int
}

func (m *intMap) get(key uint64) uint32 {
	if m.count == 0 {
		return 0
	}
	mask := uint64(len(m.keys) - 1)
	for at := mix(key, 0) & mask; ; at = (at + 1) & mask {
		switch m.keys[at] {
		case key:
			return m.values[at]
		case 0:
			return 0
		}
	}
}

func (m *intMap) put(key uint64, value uint32) {
	if 3*m.count >= 2*len(m.keys) {
		old := *m
		size := max(1024, 2*len(m.keys))
		m.keys = make([]uint64, size)
		m.values = make([]uint32, size)
		m.count = 0
		for i, k := range old.keys {
			if k != 0 {
				m.put(k, old.values[i])
			}
		}
	}
	mask := uint64(len(m.keys) - 1)
	at := mix(key, 0) & mask
	for m.keys[at] != 0 {
		at = (at + 1) & mask
	}
	m.keys[at] = key
	m.values[at] = value
	m.count++
}

func (m *intMap) bytes() uint64 { return 12 * uint64(len(m.keys)) }
