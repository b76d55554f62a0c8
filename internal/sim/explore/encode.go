package explore

import (
	"encoding/binary"
	"unsafe"

	"github.com/driftless-raft/driftless/raft"
)

// encode serializes the server's normalized state. The first two bytes count the pending writes and the messages that
// the driver holds back. They are followed by the position (2 bytes) and value (8 bytes) of each word that differs from
// s.template or, in a message, from zero. The result is valid until the next call.
func (s *server) encode() []byte {
	out := append(s.encoded[:0], byte(s.disk.pending), byte(len(s.held)))
	at := 0
	for _, part := range s.fixedMemory() {
		out = appendDifference(out, at, part, s.template[at:])
		at += len(part)
	}
	first := s.firstVersion()
	for i := range s.disk.pending {
		version := wordsOf(&s.disk.versions[i+1])
		out = appendDifference(out, at, version, first)
		at += len(version)
	}
	for i := range s.held {
		message := wordsOf(&s.held[i])
		out = appendDifference(out, at, message, wordsOf(&noMessage))
		at += len(message)
	}
	s.encoded = out
	return out
}

var noMessage raft.Message

// firstVersion returns the initial contents of the disk, as s.template holds them.
func (s *server) firstVersion() []uint64 {
	return s.template[len(s.template)-len(wordsOf(s.disk.persisted())):]
}

// wordsOf returns the memory of a struct as 64-bit words, without copying it. The struct must contain no pointers.
func wordsOf[T any](t *T) []uint64 {
	return unsafe.Slice((*uint64)(unsafe.Pointer(t)), int(unsafe.Sizeof(*t)/8))
}

// bytesOf returns the memory of words as bytes, without copying it.
func bytesOf(words []uint64) []byte {
	if len(words) == 0 {
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(&words[0])), 8*len(words))
}

// appendDifference appends the position and value of each word that differs from its counterpart in others. The
// argument at is the position of the first word. Because most words are equal, whole blocks are compared first.
func appendDifference(out []byte, at int, words, others []uint64) []byte {
	const block = 16
	for len(words) > 0 {
		n := min(block, len(words))
		if string(bytesOf(words[:n])) != string(bytesOf(others[:n])) {
			for i := range n {
				if words[i] != others[i] {
					out = binary.LittleEndian.AppendUint16(out, uint16(at+i))
					out = binary.LittleEndian.AppendUint64(out, words[i])
				}
			}
		}
		words = words[n:]
		others = others[n:]
		at += n
	}
	return out
}

// decode loads a state that encode has returned.
func (s *server) decode(in []byte) {
	pending := int(in[0])
	holds := int(in[1])
	at := 0
	for _, part := range s.fixedMemory() {
		at += copy(part, s.template[at:at+len(part)])
	}
	version := len(s.firstVersion())
	for i := range pending {
		copy(wordsOf(&s.disk.versions[i+1]), s.firstVersion())
	}
	s.held = append(s.held[:0], make([]raft.Message, holds)...)
	parts := s.fixedMemory()
	for in = in[2:]; len(in) > 0; in = in[10:] {
		at := int(binary.LittleEndian.Uint16(in))
		word := binary.LittleEndian.Uint64(in[2:])
		switch past := at - len(s.template); {
		case past < 0:
			put(parts[:], at, word)
		case past < pending*version:
			wordsOf(&s.disk.versions[1+past/version])[past%version] = word
		default:
			past -= pending * version
			message := len(wordsOf(&noMessage))
			wordsOf(&s.held[past/message])[past%message] = word
		}
	}
	s.load()
}

// put sets the word at a position that is counted across all parts, as if they were one slice.
func put(parts [][]uint64, at int, word uint64) {
	for _, part := range parts {
		if at < len(part) {
			part[at] = word
			return
		}
		at -= len(part)
	}
}
