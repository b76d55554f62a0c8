package wal_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

var (
	unstableSeeds     = flag.Int("unstable-seeds", 100, "how many histories run on an unstable disk")
	firstUnstableSeed = flag.Int("first-seed", 0, "the seed of the first history on an unstable disk")
)

// An unstableHistory is a random one on an unstableDisk, with the states that a restart may find.
type unstableHistory struct {
	history
	device  *unstableDisk
	letters map[[2]uint64]byte // that fill the entries, by index and size

	life    []numberedState // since the last start, from the last durable write on
	allowed []string        // those, and what earlier starts were left with, until a batch is synced

	// The one loss that storage/wal/README.md allows: the last synced batch, if a block of its data is rotten.
	unproven           []string      // allowed without that batch
	lastBatch, pending wal.Operation // with the offset and size of their data
	sinceRot           int           // synced batches
	starts             int
}

type numberedState struct {
	written uint64
	state   string
}

// state leaves out the entries' data, which may be reported as corrupt.
func (h *unstableHistory) state() string {
	stored := h.stored()
	text := fmt.Append(nil, stored.Identity, stored.HardState, stored.Snapshot.Index, stored.Snapshot.Digest, stored.Base, stored.Last)
	for index := stored.Base + 1; index <= stored.Last; index++ {
		term, _, size, _ := h.Header(index)
		text = binary.AppendUvarint(binary.AppendUvarint(text, uint64(term)), uint64(size))
	}
	return string(text)
}

func (h *unstableHistory) write() {
	last := h.stored().Last
	switch room := h.Room(); {
	case h.stored().Identity == raft.Identity{} && h.stored().Written == 0:
		h.give(founded())
	case room.Damaged != 0 && h.draw(2) == 0:
		term, _, size, _ := h.Header(room.Damaged)
		data := bytes.Repeat([]byte{h.letters[[2]uint64{uint64(room.Damaged), uint64(size)}]}, int(size))
		h.give(raft.Write{Kind: raft.WriteRepair, Entries: []raft.Entry{{Index: room.Damaged, Term: term, Data: data}}})
	case room.Entries > 0 && room.Bytes > 1000 && h.draw(4) == 0:
		h.give(h.entries(1, h.text(1000)))
	case h.draw(6) == 0:
		h.give(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: raft.Term(h.draw(1 << 20)), Vote: raft.Member{ID: 2}}})
	default:
		h.writeOne()
	}
	for index := last + 1; index <= h.stored().Last; index++ {
		if e := make([]raft.Entry, 1); h.Entries(index, index, 1<<20, e) == 1 && len(e[0].Data) > 0 {
			h.letters[[2]uint64{uint64(index), uint64(len(e[0].Data))}] = e[0].Data[0]
		}
	}
	h.life = append(h.life, numberedState{h.stored().Written, h.state()})
	h.allowed = append(h.allowed, h.state())
	h.Flush()
}

// perform carries out an operation that is the first of its file. Some syncs fail.
func (h *unstableHistory) perform() {
	d := h.device
	if len(d.queue) == 0 || h.Cause() != nil {
		return
	}
	file := d.queue[h.draw(uint64(len(d.queue)))].File
	at := slices.IndexFunc(d.queue, func(o wal.Operation) bool { return o.File == file })
	o := d.queue[at]
	d.queue = slices.Delete(d.queue, at, at+1)
	if o.Kind == wal.Sync && d.names[file] != nil && h.draw(40) == 0 {
		d.interrupt(d.names[file])
		h.Complete(o.Number, errUnstable)
		return
	}
	// Only a batch has its sync submitted together with its write.
	if o.Kind == wal.Write && file.Kind == wal.SegmentFile && slices.ContainsFunc(d.queue, func(next wal.Operation) bool { return next.File == file && next.Number == o.Number+1 }) {
		h.pending = o
		header := (uint64(binary.LittleEndian.Uint32(o.Bytes[12:])) + unstableBlockBytes - 1) / unstableBlockBytes * unstableBlockBytes
		h.pending.Offset, h.pending.Size = o.Offset+header, uint64(binary.LittleEndian.Uint32(o.Bytes[32:]))-2*header
	}
	h.Complete(o.Number, d.execute(o))
	if h.pending.Number != 0 && o.Number == h.pending.Number+1 {
		h.batchSynced()
	}
}

func (h *unstableHistory) batchSynced() {
	durable, _ := h.Durable()
	for len(h.life) > 1 && h.life[1].written <= durable {
		h.life = h.life[1:]
	}
	h.unproven, h.allowed = h.allowed, nil
	for _, s := range h.life {
		h.allowed = append(h.allowed, s.state)
	}
	h.lastBatch, h.pending = h.pending, wal.Operation{}
	h.sinceRot++
}

// rot has a block that has held a header, or the one after it, read as zeros, garbage, an earlier header or not at all.
func (h *unstableHistory) rot() {
	f := h.device.names[wal.File{Kind: wal.SegmentFile, Number: h.lastBatch.File.Number + h.draw(3) - 1}]
	if f == nil || len(f.earlier) == 0 {
		return
	}
	numbers := slices.Sorted(maps.Keys(f.earlier))
	if rewritten := slices.DeleteFunc(slices.Clone(numbers), func(n int) bool { return len(f.earlier[n]) < 2 }); len(rewritten) > 0 && h.draw(2) == 0 {
		numbers = rewritten
	}
	r := &rottenBlock{file: f, number: numbers[h.draw(uint64(len(numbers)))]}
	switch earlier := f.earlier[r.number]; h.draw(6) {
	case 0:
		r.number += int(h.draw(2))
	case 1:
		r.number, r.content = r.number+int(h.draw(2)), bytes.Repeat([]byte{0xa5}, unstableBlockBytes)
	case 2:
		r.number, r.unreadable = r.number+int(h.draw(2)), true
	default:
		r.content = earlier[h.draw(uint64(len(earlier)))]
	}
	h.device.rot, h.sinceRot = r, 0
}

// restart returns false if the store is refused.
func (h *unstableHistory) restart() bool {
	d := h.device
	d.queue, h.pending = nil, wal.Operation{}
	if h.draw(4) != 0 {
		d.losePower()
	}
	if h.draw(2) == 0 {
		d.rot = nil
	}
	if h.sinceRot >= 2 && h.draw(2) == 0 {
		h.rot()
	}
	if r, b := d.rot, &h.lastBatch; r != nil && r.file == d.names[b.File] && uint64(r.number*unstableBlockBytes)-b.Offset < b.Size {
		h.allowed = append(h.allowed, h.unproven...)
	}
	h.options.SegmentBytes = 64 << 10 << (h.draw(8) / 7)
	var err error
	if h.Log, h.report, err = wal.Open(h.options, d, d); errors.As(err, new(*wal.DamageError)) {
		return false
	} else if err != nil {
		h.tb.Fatal(err)
	}
	if h.starts++; !slices.Contains(h.allowed, h.state()) {
		h.tb.Fatalf("start %d: got %q, want one of %q; %+v", h.starts, h.state(), h.allowed, h.report)
	}
	h.life = []numberedState{{h.stored().Written, h.state()}}
	for index := h.stored().Base + 1; index <= h.stored().Last; index++ {
		var e [1]raft.Entry
		if read := h.Entries(index, index, 1<<20, e[:]); read == 0 && !slices.Contains(h.report.Damaged, index) {
			h.tb.Fatalf("start %d: entry %d is missing, and not reported", h.starts, index)
		} else if data := e[0].Data; len(data) > 0 && (data[0] < 'a' || bytes.Count(data, data[:1]) != len(data)) {
			h.tb.Fatalf("start %d: entry %d has data that was never written", h.starts, index)
		}
	}
	return true
}

// next does something, and returns false if the store is refused.
func (h *unstableHistory) next() bool {
	switch choice := h.draw(32); {
	case h.Cause() != nil || choice < 4:
		return h.restart()
	case choice < 12:
		h.write()
	case choice < 15:
		h.WriteEndMarker()
	case choice < 16:
		h.device.capacity = (h.device.used() + int(h.draw(100<<10)) - 50<<10) * int(h.draw(2))
	default:
		for range 1 + h.draw(6) {
			h.perform()
		}
	}
	return true
}

func TestOnAnUnstableDiskADurableWriteIsKeptOrItsLossIsReported(t *testing.T) {
	histories, starts := 0, 0
	for seed := *firstUnstableSeed; seed < *firstUnstableSeed+*unstableSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			choices := random(seed)
			h := &unstableHistory{history: history{rig: &rig{tb: t, options: small()}, choices: &choices}}
			h.options.Bytes, h.letters = 1<<18, map[[2]uint64]byte{}
			h.device = &unstableDisk{random: &choices, names: map[wal.File]*unstableFile{}, durable: map[wal.File]*unstableFile{}}
			h.Log, _, _ = wal.Open(h.options, h.device, h.device)
			h.life, h.allowed = []numberedState{{0, h.state()}}, []string{h.state()}
			for range 400 {
				if !h.next() {
					break
				}
			}
			histories, starts = histories+1, starts+h.starts
		})
	}
	if histories >= 100 && starts < 30*histories {
		t.Errorf("only %d starts succeeded: a store that is always refused loses nothing", starts)
	}
}
