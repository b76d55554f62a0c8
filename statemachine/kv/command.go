package kv

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// A command's first byte is its kind. Numbers are little endian:
//
//	1, length of the key (2 bytes), key, value                       put
//	2, length of the key (2 bytes), key                              delete
//	3, expected revision (8 bytes), length (2 bytes), key, value     compare and swap
//	6, …                                                             transaction
//	7, expected revision (8 bytes), length (2 bytes), key            renew
//	8, clock (8 bytes), index (8 bytes)                              tick
//
// A response is an [Outcome] and a revision (8 bytes).
//
// There are two queries:
//
//	4, key                                                           get
//	5, most items (4 bytes), length (2 bytes), from, to              range
//
// The result of a get is an Outcome, the item's revision (8 bytes) and its value. The result of a range is [Done], the
// store's revision (8 bytes), a byte that is 1 if there are more items, and the number of items (4 bytes). Each item
// follows as its revision (8 bytes), the lengths of its key (2 bytes) and of its value (4 bytes), the key and the
// value.
const (
	// Adding a command also requires changes outside this package. Package service/internal/operations lists the files
	// to edit.
	put            = 1
	remove         = 2
	compareAndSwap = 3
	get            = 4
	scan           = 5
	transact       = protocol.TransactCommand
	renew          = protocol.RenewCommand
	tick           = protocol.TickCommand

	// KeyBytesMax is the maximum length of a key, 1 KiB. A key must have at least one byte.
	KeyBytesMax = protocol.KeyBytesMax
	// ValueBytesMax is the maximum length of a value, 1 MiB. A value may be empty.
	ValueBytesMax = protocol.ValueBytesMax
	// AnswerBytesMax is the approximate limit on the length of a range query's result, 4 MiB. The limit never excludes
	// the first item.
	AnswerBytesMax = 1 << 22

	// headBytesMost is the most bytes that a command has before its key.
	headBytesMost = 11

	// ResponseBytes is the length of every response to a command.
	ResponseBytes = 9
)

// An Outcome says whether a command or a query has succeeded. [ParseResponse] returns it together with a revision.
type Outcome uint8

// The outcomes.
const (
	// Done means that the operation has succeeded. The revision is that of the change, or of the item that was read.
	Done Outcome = iota + 1
	// NotFound means that the key does not exist. For a renewal, it can also mean that the key has no TTL.
	NotFound
	// Mismatch means that nothing has changed, because the item does not have the expected revision. The response
	// contains the item's actual revision, or 0 if the key does not exist. For a transaction, it contains the position
	// of the failed condition instead.
	Mismatch
	// Malformed: the bytes are not a valid command or query.
	Malformed
	// TooLarge means that the key is empty or longer than [KeyBytesMax], or that the value is longer than
	// [ValueBytesMax].
	TooLarge
)

// String returns the outcome's name.
func (o Outcome) String() string {
	switch o {
	case Done:
		return "done"
	case NotFound:
		return "not found"
	case Mismatch:
		return "mismatch"
	case Malformed:
		return "malformed"
	case TooLarge:
		return "too large"
	}
	return "unknown outcome"
}

// A KeySizeError reports a key that is empty or longer than [KeyBytesMax]. Its field Bytes is the length of that key.
type KeySizeError struct{ Bytes int }

// Error implements error.
func (e *KeySizeError) Error() string {
	return fmt.Sprintf("kv: a key of %d bytes, but keys have 1 to %d", e.Bytes, KeyBytesMax)
}

// A ValueSizeError reports a value that is longer than [ValueBytesMax]. Its field Bytes is the length of that value.
type ValueSizeError struct{ Bytes int }

// Error implements error.
func (e *ValueSizeError) Error() string {
	return fmt.Sprintf("kv: a value of %d bytes, but values have at most %d: split it over several keys", e.Bytes, ValueBytesMax)
}

// Put encodes the command that stores value under key, replacing any existing value. If the key has a TTL, it keeps its
// deadline. The response is [Done] with the revision of the change.
//
// Put returns a [*KeySizeError] or a [*ValueSizeError] if the key or the value has an invalid length.
func Put(key string, value []byte) ([]byte, error) { return AppendPut(nil, key, value) }

// AppendPut is like [Put], but appends the command to the slice to, and returns the extended slice. Use it to put a
// header in front of the command without copying a long value twice. On an error, it returns a nil slice.
func AppendPut(to []byte, key string, value []byte) ([]byte, error) {
	return encode(to, put, 0, key, value)
}

// Delete encodes the command that deletes a key. The response is [Done] with the revision of the change, or [NotFound].
//
// Delete returns a [*KeySizeError] if the key has an invalid length.
func Delete(key string) ([]byte, error) {
	return encode(nil, remove, 0, key, nil)
}

// CompareAndSwap encodes the command that stores value under key, like [Put], but only if the key's item has the
// expected revision. If expected is 0, the key must not exist. The response is [Done] with the revision of the change,
// or [Mismatch] with the item's actual revision.
//
// CompareAndSwap returns a [*KeySizeError] or a [*ValueSizeError] if the key or the value has an invalid length.
func CompareAndSwap(key string, expected uint64, value []byte) ([]byte, error) {
	return AppendCompareAndSwap(nil, key, expected, value)
}

// AppendCompareAndSwap is like [CompareAndSwap], but appends the command to the slice to, and returns the extended
// slice. On an error, it returns a nil slice.
func AppendCompareAndSwap(to []byte, key string, expected uint64, value []byte) ([]byte, error) {
	return encode(to, compareAndSwap, expected, key, value)
}

// checkSizeLimits returns an error if the key is empty, or if the key or the value is too long.
func checkSizeLimits(key string, value []byte) error {
	if len(key) == 0 || len(key) > KeyBytesMax {
		return &KeySizeError{len(key)}
	}
	if len(value) > ValueBytesMax {
		return &ValueSizeError{len(value)}
	}
	return nil
}

func encode(to []byte, what byte, expected uint64, key string, value []byte) ([]byte, error) {
	if err := checkSizeLimits(key, value); err != nil {
		return nil, err
	}
	command := append(slices.Grow(to, headBytesMost+len(key)+len(value)), what)
	if what == compareAndSwap || what == renew {
		command = binary.LittleEndian.AppendUint64(command, expected)
	}
	command = binary.LittleEndian.AppendUint16(command, uint16(len(key)))
	command = append(command, key...)
	return append(command, value...), nil
}

// A parsedCommand is a decoded put, delete, compare-and-swap or renewal. Its value shares memory with the command.
type parsedCommand struct {
	what     byte
	key      string
	value    []byte
	expected uint64
}

func parse(command []byte) (parsedCommand, Outcome) {
	var c parsedCommand
	if len(command) < 3 {
		return c, Malformed
	}
	c.what = command[0]
	rest := command[1:]
	switch c.what {
	case compareAndSwap, renew:
		if len(rest) < 10 {
			return c, Malformed
		}
		c.expected = binary.LittleEndian.Uint64(rest)
		rest = rest[8:]
	case put, remove:
	default:
		return c, Malformed
	}
	length := int(binary.LittleEndian.Uint16(rest))
	rest = rest[2:]
	if len(rest) < length || (c.what == remove || c.what == renew) && len(rest) > length {
		return c, Malformed
	}
	if length == 0 || length > KeyBytesMax || len(rest)-length > ValueBytesMax {
		return c, TooLarge
	}
	c.key, c.value = string(rest[:length]), rest[length:]
	return c, Done
}

func (s *Store) respond(o Outcome, revision uint64) []byte {
	s.answer = binary.LittleEndian.AppendUint64(append(s.answer[:0], byte(o)), revision)
	return s.answer
}

// ParseResponse decodes a response of [Store.Apply] into its outcome and its revision. The function that encodes each
// command describes the possible responses. If response has the wrong length, ParseResponse returns [Malformed] and 0.
func ParseResponse(response []byte) (Outcome, uint64) {
	if len(response) != ResponseBytes {
		return Malformed, 0
	}
	return Outcome(response[0]), binary.LittleEndian.Uint64(response[1:])
}
