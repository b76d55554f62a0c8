package kv

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// Keys expire by a clock that is part of the state, and that only the leader's ticks advance. A client's command
// carries no time, so its repetitions are equal. Instead, a key's time starts with the next tick that was made after
// the command was applied:
//
//	entry 7   put with 10 s to live     the clock shows 50 s, and the key is unstarted
//	entry 8   tick to 53 s, seen 6      it was made before entry 7 was applied
//	entry 9   tick to 54 s, seen 8      the deadline is 64 s
//
// So no key expires early if the clock never gains on true time between two ticks.
const (
	// unstarted marks a deadline that is only the index of the key's last put or renewal.
	unstarted = 1 << 63

	tickBytes = 17
	// A tick does limited work, so that other commands get their turn if many keys expire together.
	startsPerTick    = 512
	deletionsPerTick = protocol.DeletionsPerTick
)

// An expiry holds the keys that expire. Other keys cost nothing here.
type expiry struct {
	byKey      *node // the revision of a record is the deadline, and its value the time to live (8 bytes)
	byDeadline *node // the key of a record is the deadline, big endian, and the key
	count      int
	bytes      uint64 // of the records in byKey
	digest     uint64 // the sum of their digests
	clock      uint64 // nanoseconds; 0 while no key expires, so that earlier releases can read the snapshots
}

func deadlineKey(deadline uint64, key string) string {
	return string(binary.BigEndian.AppendUint64(nil, deadline)) + key
}

func ttlOf(r record) time.Duration { return time.Duration(binary.LittleEndian.Uint64(r.item().Value)) }

func (e *expiry) set(key string, ttl time.Duration, deadline, epoch uint64) {
	e.unlink(key, epoch)
	r := recordOf(&Item{Key: key, Revision: deadline, Value: binary.LittleEndian.AppendUint64(nil, uint64(ttl))})
	e.byKey = e.byKey.with(r, epoch)
	e.byDeadline = e.byDeadline.with(recordOf(&Item{Key: deadlineKey(deadline, key), Revision: deadline}), epoch)
	e.count, e.bytes, e.digest = e.count+1, e.bytes+uint64(len(r)), e.digest+r.digest()
}

// unlink takes a key out of all but byKey, and reports whether it was there.
func (e *expiry) unlink(key string, epoch uint64) bool {
	r, found := e.byKey.find(key)
	if found {
		e.byDeadline = e.byDeadline.without(deadlineKey(r.revision(), key), epoch)
		e.count, e.bytes, e.digest = e.count-1, e.bytes-uint64(len(r)), e.digest-r.digest()
	}
	return found
}

func (e *expiry) clear(key string, epoch uint64) {
	if !e.unlink(key, epoch) {
		return
	}
	e.byKey = e.byKey.without(key, epoch)
	if e.count == 0 {
		e.clock = 0
	}
}

// between returns the first keys whose deadlines lie in a range, both ends included.
func (e *expiry) between(from, to uint64, most int) (keys []string) {
	e.byDeadline.ascend(deadlineKey(from, ""), "", func(r record) bool {
		if r.revision() > to {
			return false
		}
		keys = append(keys, strings.Clone(r.key()[8:]))
		return len(keys) < most
	})
	return keys
}

// TTL returns the whole time to live of a key, or 0 if it does not expire.
func (v View) TTL(key string) time.Duration {
	if r, found := v.expiry.byKey.find(key); found {
		return ttlOf(r)
	}
	return 0
}

// Deadline returns when a key expires by [Store.Clock], or 0 if it does not, or its time has yet to start.
func (v View) Deadline(key string) time.Duration {
	if r, found := v.expiry.byKey.find(key); found && r.revision() < unstarted {
		return time.Duration(r.revision())
	}
	return 0
}

// Expiring returns how many keys have a time to live.
func (v View) Expiring() int { return v.expiry.count }

// Clock returns the store's clock, the earliest deadline on it, and the earliest entry of a key whose time has yet to
// start. The last two are 0 if there is none.
func (s *Store) Clock() (now, deadline time.Duration, waiting raft.Index) {
	e := &s.view.expiry
	if e.count == 0 {
		return 0, 0, 0
	}
	e.byDeadline.ascend("", deadlineKey(unstarted, ""), func(r record) bool {
		deadline = time.Duration(r.revision())
		return false
	})
	e.byDeadline.ascend(deadlineKey(unstarted, ""), "", func(r record) bool {
		waiting = raft.Index(max(1, r.revision()-unstarted))
		return false
	})
	return time.Duration(e.clock), deadline, waiting
}

// AppendTick appends the command that advances the store's clock, and deletes some overdue keys. The clock was read
// after the given entry was applied. Only the leader of that moment may propose the command, in that term.
func AppendTick(to []byte, clock time.Duration, seen raft.Index) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(append(to, tick), uint64(clock)), uint64(seen))
}

func (s *Store) tick(body []byte) []byte {
	e, clock, seen := &s.view.expiry, binary.LittleEndian.Uint64(body), binary.LittleEndian.Uint64(body[8:])
	if clock >= unstarted/2 {
		return s.respond(Malformed, 0)
	}
	if e.count > 0 {
		e.clock = max(e.clock, clock)
	}
	for _, key := range e.between(unstarted, unstarted|seen, startsPerTick) {
		ttl := s.view.TTL(key)
		e.set(key, ttl, e.clock+uint64(ttl), s.epoch.Load())
	}
	for _, key := range e.between(0, e.clock, deletionsPerTick) {
		old, _ := s.view.root.find(key)
		s.change(old, &Change{Key: key, Delete: true})
	}
	return s.respond(Done, s.view.revision)
}

// AppendRenew appends the command that gives a key its whole time to live again, without a new revision or an event.
// The item must have the expected revision, unless that is 0. The response is [Done] or [Mismatch] with the item's
// revision, or [NotFound] if there is no such key that expires.
func AppendRenew(to []byte, key string, expected uint64) ([]byte, error) {
	return encode(to, renew, expected, key, nil)
}

func (s *Store) renew(index raft.Index, c *parsedCommand, revision uint64) []byte {
	switch ttl := s.view.TTL(c.key); {
	case ttl == 0:
		return s.respond(NotFound, revision)
	case c.expected != 0 && c.expected != revision:
		return s.respond(Mismatch, revision)
	default:
		s.view.expiry.set(c.key, ttl, unstarted|uint64(index), s.epoch.Load())
		return s.respond(Done, revision)
	}
}
