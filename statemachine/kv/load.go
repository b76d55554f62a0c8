package kv

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine"
)

// Load replaces the store's contents with a snapshot from [Store.Save] or [View.WriteTo], and discards the retained
// events. It copies what it keeps of from. If the snapshot is invalid, Load changes nothing and returns the reason.
// Existing views are not affected.
func (s *Store) Load(from []byte) statemachine.Damage { return s.LoadStream(bytes.NewReader(from)) }

// LoadStream is like [Store.Load], but reads the snapshot piece by piece from a stream, which must contain nothing
// else. It too changes nothing if the snapshot is invalid. If your own state machine contains a Store, call LoadStream
// from your implementation of [statemachine.StreamLoader].
func (s *Store) LoadStream(from io.Reader) statemachine.Damage { return s.LoadBackup(from, 0) }

// LoadBackup is like [Store.LoadStream], but renumbers the items, for a new cluster that starts from a backup. In key
// order, the items get the revisions from revision+1 on, and the last of them becomes the store's revision. The TTLs of
// all keys start again. If the store retains at least as many events as there are items, [Store.Events] reports a put
// for each item.
//
// If revision is 0, LoadBackup does exactly what LoadStream does.
func (s *Store) LoadBackup(from io.Reader, revision uint64) statemachine.Damage {
	if probe.Enabled {
		defer s.probeInvariants(true)
	}
	records := builder{epoch: s.epoch.Load()}
	r := snapshotReader{epoch: records.epoch, after: revision, allocate: records.allocate}
	damage := r.read(from, func(one record) bool {
		r.view.digest += one.digest()
		records.add(one)
		return true
	})
	if damage != statemachine.Intact {
		return damage
	}
	s.view, s.view.root = r.view, records.tree()
	if revision == 0 || s.view.items > s.history.most {
		s.history.restartAfter(s.view.revision)
		return statemachine.Intact
	}
	s.history.restartAfter(revision)
	for item := range s.view.Range("", "") {
		s.history.add(Event{Item: item})
	}
	return statemachine.Intact
}

// Scan reads a snapshot of a [Store] from a stream, without keeping the items in memory. It calls each for every item
// in key order, with the item's TTL, or 0 if the key does not expire. The item's Key and Value are valid only during
// that call.
//
// Scan returns the snapshot's revision and [statemachine.Intact], or the reason why the snapshot is invalid. It detects
// the same damage as [Store.Load], but may already have passed items to each by then, so don't rely on the items until
// Scan has returned Intact. If each returns false, Scan stops and reports the snapshot as damaged.
func Scan(from io.Reader, each func(item Item, ttl time.Duration) bool) (uint64, statemachine.Damage) {
	var memory []byte
	r := snapshotReader{allocate: func(bytes int) []byte {
		memory = slices.Grow(memory[:0], bytes)[:bytes]
		return memory
	}}
	damage := r.read(from, func(one record) bool { return each(one.item(), r.view.TTL(one.key())) })
	return r.view.revision, damage
}

// A snapshotReader decodes and verifies a snapshot. It fills in a view, except for the view's tree of items and its
// digest.
type snapshotReader struct {
	epoch uint64
	// after is the revision after which the items are renumbered, or 0 to keep their revisions. See [Store.LoadBackup].
	after    uint64
	allocate func(bytes int) []byte

	from *bufio.Reader
	view View
}

func (r *snapshotReader) read(from io.Reader, each func(record) bool) statemachine.Damage {
	return formatWithExpiry.Read(from, func(version uint32, body io.Reader) statemachine.Damage {
		r.from = bufio.NewReaderSize(body, bufferBytes)
		var head [2]uint64
		if binary.Read(r.from, binary.LittleEndian, head[:]) != nil {
			return statemachine.Truncated
		}
		r.view.revision = head[0]
		if version == formatWithExpiry.Version {
			if damage := r.readExpiry(); damage != statemachine.Intact {
				return damage
			}
		}
		if damage := r.readItems(head[1], each); damage != statemachine.Intact {
			return damage
		}
		if _, err := r.from.Peek(1); err == nil {
			return statemachine.Truncated
		}
		return statemachine.Intact
	})
}

func (r *snapshotReader) readExpiry() statemachine.Damage {
	var head [2]uint64
	if binary.Read(r.from, binary.LittleEndian, head[:]) != nil {
		return statemachine.Truncated
	}
	r.view.expiry.clock = head[0]
	if head[0] >= unstarted/2 || head[1] == 0 {
		return statemachine.Contradictory
	}
	return r.readRecords(head[1], func(encoded []byte) bool {
		one := asRecord(encoded)
		if len(one.item().Value) != 8 || ttlOf(one) < protocol.MinTTL || ttlOf(one) > protocol.MaxTTL {
			return false
		}
		deadline := one.revision()
		if r.after != 0 {
			deadline = unstarted
		}
		r.view.expiry.set(one.key(), ttlOf(one), deadline, r.epoch)
		return true
	})
}

func (r *snapshotReader) readItems(count uint64, each func(record) bool) statemachine.Damage {
	v, expiring := &r.view, 0
	damage := r.readRecords(count, func(encoded []byte) bool {
		if asRecord(encoded).revision() > v.revision {
			return false
		}
		v.items++
		if r.after != 0 {
			binary.LittleEndian.PutUint64(encoded, r.after+uint64(v.items))
		}
		one := asRecord(encoded)
		v.bytes += one.size()
		if v.TTL(one.key()) != 0 {
			expiring++
		}
		return each(one)
	})
	if r.after != 0 {
		v.revision = r.after + count
	}
	if damage == statemachine.Intact && expiring != v.expiry.count {
		return statemachine.Contradictory
	}
	return damage
}

// readRecords reads count records. It reports damage unless their keys increase and accept returns true for each
// record.
func (r *snapshotReader) readRecords(count uint64, accept func(encoded []byte) bool) statemachine.Damage {
	var lastKey []byte
	for range count {
		lengths, err := r.from.Peek(itemBytes)
		if err != nil {
			return statemachine.Truncated
		}
		key, value := int(binary.LittleEndian.Uint16(lengths[8:])), int64(binary.LittleEndian.Uint32(lengths[10:]))
		if key > KeyBytesMax || value > ValueBytesMax {
			return statemachine.Contradictory
		}
		encoded := r.allocate(itemBytes + key + int(value))
		if _, err := io.ReadFull(r.from, encoded); err != nil {
			return statemachine.Truncated
		}
		one := asRecord(encoded)
		rises := one.key() > string(lastKey)
		lastKey = append(lastKey[:0], one.key()...)
		if !rises || one.revision() == 0 || !accept(encoded) {
			return statemachine.Contradictory
		}
	}
	return statemachine.Intact
}
