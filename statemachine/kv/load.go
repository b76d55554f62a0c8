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

// Load implements [statemachine.Machine]. It restores the store from a snapshot, and keeps nothing of the bytes.
func (s *Store) Load(from []byte) statemachine.Damage { return s.LoadStream(bytes.NewReader(from)) }

// LoadStream is Load of what a stream holds, read piece by piece. Nothing is changed if there is damage. A program that
// has a Store in a machine of its own calls it from that machine's [statemachine.StreamLoader].
func (s *Store) LoadStream(from io.Reader) statemachine.Damage { return s.LoadBackup(from, 0) }

// LoadBackup is LoadStream for a new cluster, unless the revision is 0. In the order of their keys, the items get the
// revisions after the given one. Keys that expire get their whole time again. If the store remembers as many events
// as there are items, [Store.Events] has a put for each.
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
	if revision == 0 || s.view.items > len(s.history.ring) {
		s.history.restartAfter(s.view.revision)
		return statemachine.Intact
	}
	s.history.restartAfter(revision)
	for item := range s.view.Range("", "") {
		s.history.add(Event{Item: item})
	}
	return statemachine.Intact
}

// Scan reads a snapshot without keeping its items, and returns its revision. It finds the same damage as [Store.Load],
// but only after it has passed on the items before. Their keys and values are valid only during the call. If the
// function returns false, Scan ends as if there was damage.
func Scan(from io.Reader, each func(item Item, ttl time.Duration) bool) (uint64, statemachine.Damage) {
	var memory []byte
	r := snapshotReader{allocate: func(bytes int) []byte {
		memory = slices.Grow(memory[:0], bytes)[:bytes]
		return memory
	}}
	damage := r.read(from, func(one record) bool { return each(one.item(), r.view.TTL(one.key())) })
	return r.view.revision, damage
}

// A snapshotReader decodes and checks a snapshot. It fills in a view, except for its tree and digest.
type snapshotReader struct {
	epoch    uint64
	after    uint64 // see [Store.LoadBackup]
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

// readRecords reads records whose keys rise, and which a function must accept.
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
