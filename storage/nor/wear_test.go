package nor_test

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
)

// erases is how often the sector that was erased least, and the one that was erased most,
// were.
func (r *testLog) erases() (least, most uint32) {
	least = 1<<32 - 1
	for sector := range r.shape.Sectors {
		least, most = min(least, r.device.Erases(sector)), max(most, r.device.Erases(sector))
	}
	return least, most
}

// erased is how many erases there were in all.
func (r *testLog) erased() (total uint32) {
	for sector := range r.shape.Sectors {
		total += r.device.Erases(sector)
	}
	return total
}

// boards are flashes of real boards with as much of a log as they might keep there.
var boards = map[string]shape{
	"8 sectors of 4 KiB, as on an RP2040 or nRF52840": {flash.Options{Sectors: 8, SectorBytes: 4096, BlockBytes: 4}, 128, 4096, 1024, 256, 0},
	"16 sectors of 4 KiB":                             {flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4}, 256, 16384, 1024, 256, 0},
	"8 pages of 2 KiB, as on an STM32":                {flash.Options{Sectors: 8, SectorBytes: 2048, BlockBytes: 8}, 32, 512, 256, 128, 0},
	"8 sectors of 64 KiB, as on an emcraft-sf2":       {flash.Options{Sectors: 8, SectorBytes: 65536, BlockBytes: 1}, 1024, 65536, 1024, 256, 0},
}

// A node takes a snapshot when the log is nearly full, and its hard state follows now and
// then. The log shows how long a flash lasts.
func TestAllSectorsWearAlike(t *testing.T) {
	const entries, command = 100_000, 32
	for name, s := range boards {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newTestLog(t, s, always(0))
			state := string(make([]byte, s.snapshot))
			for i := range entries {
				if r.Room().Entries < 8 || r.Room().Bytes < 64 {
					last := r.stored().Last
					r.do(r.taken(last, state))
					r.do(r.compaction(last - 8))
				}
				if i%10 == 0 {
					r.do(hardState(1, 1, r.stored().Last))
				}
				r.do(r.entries(1, fmt.Sprintf("%*d", command, i)))
				r.Maintain()
			}
			r.agree("at the end")
			least, most := r.erases()
			t.Logf("%d erases a sector per million entries of %d bytes", most*(1_000_000/entries), command)
			if most-least > 1 {
				t.Errorf("one sector was erased %d times, and another %d", least, most)
			}
		})
	}
}

func TestAWriteFindsItsSectorErasedAheadIfTheLogIsTidied(t *testing.T) {
	r := newTestLog(t, small, always(0))
	for r.Maintain() {
	}
	for term := raft.Term(1); term < 1000; term++ {
		before := r.erased()
		r.do(hardState(term, 1, 0))
		if r.erased() > before {
			t.Fatalf("write %d had to wait for an erase", term)
		}
		r.Maintain()
		equal(t, "more to tidy", r.Maintain(), false)
	}
}

func TestALogNeedsCompactionOneSectorBeforeItsLimitUnlessThatHasASnapshot(t *testing.T) {
	r := newTestLog(t, shapes[3], always(0)) // it may span six of its eight sectors
	for sectors := 1; sectors <= 6; sectors++ {
		r.do(r.entries(1, "entry"))
		equal(t, "needs compaction", r.NeedsCompaction(), sectors >= 5)
		r.do(r.taken(r.stored().Last, "state"))
		equal(t, "needs compaction after a snapshot", r.NeedsCompaction(), false)
		r.open()
	}
}
