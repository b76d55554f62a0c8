package kv

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// All servers must delete an expired key at the same place in the log, so they can't use their own clocks. Keys
// therefore expire by the store's clock, which is part of the replicated state. Only a tick advances that clock. A tick
// is a command that the leader proposes.
//
// A client's command carries no time, so that its retries have the same bytes. Instead, a key's TTL starts with the
// first tick that was created after the command had been applied. Until then, the key is called unstarted:
//
//	entry 7   put with a TTL of 10 s    the clock shows 50 s, and the key is unstarted
//	entry 8   tick to 53 s, seen 6      this tick was created before entry 7 was applied
//	entry 9   tick to 54 s, seen 8      the key's deadline becomes 64 s
//
// So no key expires early, as long as the store's clock never gains on true time between two ticks.
const (
	// unstarted marks the deadline of a key whose TTL has not started. The other bits hold the index of the entry that
	// last set or renewed the TTL.
	unstarted = 1 << 63

	tickBytes = 17
	// A tick does limited work, so that other commands get their turn if many keys expire together.
	startsPerTick    = 512
	deletionsPerTick = protocol.DeletionsPerTick
)

// An expiry holds the deadlines of the keys that have a TTL. Other keys cost nothing here.
type expiry struct {
	// byKey has a record for each key. The record's revision is the deadline, and its value is the TTL (8 bytes).
	byKey *node
	// byDeadline orders the same keys by deadline. A record's key is the big-endian deadline, followed by the key.
	byDeadline *node
	count      int
	// bytes is the total length of the records in byKey.
	bytes uint64
	// digest is the sum of the digests of the records in byKey.
	digest uint64
	// clock is the store's clock in nanoseconds. It is 0 while no key has a TTL, so that snapshots can omit it and stay
	// readable by earlier releases.
	clock uint64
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

// unlink removes a key from byDeadline and from the totals, and reports whether the key had a TTL. The caller then
// replaces or removes the key's record in byKey.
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

// between returns up to most keys whose deadlines lie between from and to, both included, earliest first.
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

// TTL returns the time to live that a key was given, rather than the time that remains. It returns 0 if the key has no
// TTL or does not exist.
func (v View) TTL(key string) time.Duration {
	if r, found := v.expiry.byKey.find(key); found {
		return ttlOf(r)
	}
	return 0
}

// Deadline returns the time on the store's clock at which a key expires. See [Store.Clock]. It returns 0 if the key
// does not exist, has no TTL, or is still waiting for the tick that starts its TTL.
func (v View) Deadline(key string) time.Duration {
	if r, found := v.expiry.byKey.find(key); found && r.revision() < unstarted {
		return time.Duration(r.revision())
	}
	return 0
}

// Expiring returns the number of keys that have a TTL.
func (v View) Expiring() int { return v.expiry.count }

// Clock returns what a leader needs to decide when to propose a tick with [AppendTick]:
//
//   - now is the time on the store's clock. That clock is part of the replicated state, and only ticks advance it.
//   - deadline is the earliest time on that clock at which a key expires, or 0 if no key has a deadline yet.
//   - waiting is the lowest index of an entry that has set or renewed a TTL which no tick has started yet, or 0 if
//     there is no such entry.
//
// All three are 0 while no key has a TTL.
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

// AppendTick appends a tick command to the slice to, and returns the extended slice. Keys expire only through ticks.
// Package service proposes ticks for its own store, but if you run a [Store] yourself, your leader must propose them.
//
// A tick advances the store's clock to clock, and never moves it back. It then starts the TTLs that were set or renewed
// in entries up to index seen, and deletes keys whose deadlines have passed. Each tick handles only a limited number of
// keys, so [Store.Clock] may show that another tick is needed. The response is [Done] with the store's revision, or
// [Malformed] if clock is negative or more than about 146 years.
//
// So that no key expires early, clock must be measured after the entry at index seen was applied, and must not gain on
// true time between two ticks. Only the server that was the leader at that moment may propose the tick, and only in
// that term.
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

// AppendRenew appends a renewal command to the slice to, and returns the extended slice. The command restarts the key's
// TTL, without creating a revision or an event. Unless expected is 0, the key's item must have that revision.
//
// The response is [Done] or [Mismatch], each with the item's revision, or [NotFound] if the key does not exist or has
// no TTL. AppendRenew returns nil and a [*KeySizeError] if the key has an invalid length.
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
