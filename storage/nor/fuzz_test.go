package nor_test

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// seal forges a valid checksum for a header, as the package comment describes.
func seal(content []byte, at uint32) {
	head := content[at : at+32]
	binary.LittleEndian.PutUint32(head[28:], at)
	binary.LittleEndian.PutUint32(head[28:], crc32.Checksum(head, crc32.MakeTable(crc32.Castagnoli)))
}

// FuzzOpen opens a flash that holds whatever bytes, among those of a log: it must refuse
// or recover, never panic, and what it recovers it must be able to read and to go on from.
func FuzzOpen(f *testing.F) {
	s := shape{flash.Options{Sectors: 5, SectorBytes: 2048, BlockBytes: 4}, 8, 64, 64, 64, 0}
	r := newTestLog(f, s, always(0))
	r.do(founded())
	r.do(r.entries(1, "alpha", "", "beta"))
	r.do(r.taken(2, "state"))
	r.open()
	r.do(hardState(2, 1, 2))
	sound := make([]byte, r.device.Size())
	if _, err := r.device.ReadAt(sound, 0); err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(nil), uint16(0), []byte(nil))
	f.Add(make([]byte, 100), uint16(2000), []byte(nil))
	for at := uint16(2048); at < 6144; at += 4 {
		if kind := sound[at+7] &^ 0x80; 0 < kind && kind < 10 {
			f.Add([]byte{9}, at+12, []byte{byte(at), byte(at >> 8)})
		}
	}
	// Content stands at a place; then the heads at others are sealed.
	f.Fuzz(func(t *testing.T, content []byte, at uint16, seals []byte) {
		whole := bytes.Clone(sound)
		copy(whole[int(at)%len(whole):], content)
		for ; len(seals) >= 2; seals = seals[2:] {
			if head := binary.LittleEndian.Uint16(seals); int(head)+32 <= len(whole) {
				seal(whole, uint32(head))
			}
		}
		r := &testLog{tb: t, shape: s, device: flash.New(s.Options, always(0))}
		r.device.Fill(0, whole)
		if refusal := r.tryOpen(); refusal != (nor.Refusal{}) {
			return
		}
		describe(r)
		var stored raft.Stored
		r.Stored(&stored)
		if _, code := r.Durable(); code != raft.OK || stored.Written == 1<<64-1 {
			return
		}
		w := hardState(7, 1, 0)
		w.Number = stored.Written + 1
		r.Write(&w)
		want := describe(r)
		if _, code := r.Durable(); code != raft.OK {
			return
		}
		r.open()
		if got := describe(r); got != want {
			t.Fatalf("got\n%s\nwant\n%s", got, want)
		}
		if faults := r.device.Faults(); len(faults) > 0 {
			t.Fatal(faults)
		}
	})
}
