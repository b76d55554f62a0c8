package model

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strconv"
	"time"
)

// A Kind is a kind of command.
type Kind string

// These are the store's commands. Swap is a compare-and-swap. The leader proposes a Tick to advance the clock by which keys expire.
const (
	Put      Kind = "put"
	Delete   Kind = "delete"
	Swap     Kind = "swap"
	Transact Kind = "transact"
	Renew    Kind = "renew"
	Tick     Kind = "tick"
	Invalid  Kind = "invalid"
)

// A Command is a decoded write. A Renew command names its key in If[0].
type Command struct {
	Kind Kind
	If   []Condition
	Then []Change
	// Only a Tick uses Clock and Seen. A Tick advances the expiry clock to Clock, and starts the countdown of TTLs that were set or
	// renewed by log entries up to the index Seen.
	Clock time.Duration
	Seen  uint64
}

// A Condition holds if the key has the given revision. Revision 0 means that the key must not exist.
type Condition struct {
	Key      string
	Revision uint64
}

// A Change puts or deletes a key. Value holds the [Fingerprint] of the value.
type Change struct {
	Key, Value string
	Delete     bool
	TTL        time.Duration // A TTL of 0 keeps the key's current deadline, and Forever removes the deadline.
}

// Forever is the time to live of a key that no longer expires.
const Forever time.Duration = -1

func (c *Command) String() string {
	if c.Kind == Tick {
		return fmt.Sprintf("tick to %v after entry %d", c.Clock, c.Seen)
	}
	return fmt.Sprintf("%s %v if %v", c.Kind, c.Then, c.If)
}

// Fingerprint returns the short form in which the model stores a value: the value itself if it is short, and otherwise its first bytes
// followed by a checksum. Fingerprint is idempotent.
func Fingerprint(value []byte) string {
	const shown, longest = 12, 20
	if len(value) <= longest {
		return string(value)
	}
	return string(strconv.AppendUint(slices.Clone(value[:shown]), uint64(crc32.ChecksumIEEE(value)), 16))
}

// A Response is the result of a command. Number is a revision or, if a transaction fails, the index of the failed condition.
type Response struct {
	Outcome byte
	Number  uint64
}

// These are the values of Response.Outcome, numbered as in package kv.
const (
	Done = iota + 1
	NotFound
	Mismatch
	Malformed
)

// Bytes returns a response as the store encodes it.
func (r Response) Bytes() []byte {
	return binary.LittleEndian.AppendUint64([]byte{r.Outcome}, r.Number)
}

// A reader consumes the bytes of an encoded command. A read past the end sets short, which then stays set.
type reader struct {
	rest  []byte
	short bool
}

func (r *reader) take(count uint64) (taken []byte) {
	if count > uint64(len(r.rest)) {
		r.rest, r.short = nil, true
		return nil
	}
	taken, r.rest = r.rest[:count], r.rest[count:]
	return taken
}

func (r *reader) number(width uint64) uint64 {
	var padded [8]byte
	copy(padded[:], r.take(width))
	return binary.LittleEndian.Uint64(padded[:])
}

func (r *reader) key() string { return string(r.take(r.number(2))) }

// Decode parses a command of the key-value store, in the format that package kv documents.
func Decode(command []byte) (c Command) {
	r := &reader{rest: command}
	switch r.number(1) {
	case 1:
		key := r.key()
		c = Command{Kind: Put, Then: []Change{{Key: key, Value: Fingerprint(r.rest)}}}
	case 2:
		c = Command{Kind: Delete, Then: []Change{{Key: r.key(), Delete: true}}}
	case 3:
		expected, key := r.number(8), r.key()
		c = Command{Kind: Swap, If: []Condition{{key, expected}}, Then: []Change{{Key: key, Value: Fingerprint(r.rest)}}}
	case 6:
		c = decodeTransaction(r)
	case 7:
		expected, key := r.number(8), r.key()
		c = Command{Kind: Renew, If: []Condition{{key, expected}}}
	case 8:
		c = Command{Kind: Tick, Clock: time.Duration(r.number(8)), Seen: r.number(8)}
	}
	if r.short || c.Kind == "" {
		return Command{Kind: Invalid}
	}
	return c
}

func decodeTransaction(r *reader) Command {
	c := Command{Kind: Transact}
	for conditions := int(r.number(1)); len(r.rest) > 0; {
		number, keyBytes, valueBytes := r.number(8), r.number(2), r.number(4)
		change := Change{Key: string(r.take(keyBytes)), Value: Fingerprint(r.take(valueBytes))}
		switch {
		case len(c.If) < conditions:
			c.If = append(c.If, Condition{change.Key, number})
			continue
		case number == math.MaxUint64:
			change.Delete = true
		case number == math.MaxUint64-1:
			change.TTL = Forever
		default:
			change.TTL = time.Duration(number) * time.Millisecond
		}
		c.Then = append(c.Then, change)
	}
	return c
}
