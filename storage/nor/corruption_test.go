package nor_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// written is a testLog that holds some of everything, in several sectors.
func written(tb testing.TB) *testLog {
	tb.Helper()
	r := newTestLog(tb, small, always(0))
	r.do(founded())
	r.do(r.entries(1, "alpha", "", strings.Repeat("beta", 20)))
	r.do(r.taken(2, strings.Repeat("state", 30)))
	r.do(r.compaction(1))
	r.do(r.configured(2, members(2)))
	for term := raft.Term(3); term < 100; term++ {
		r.do(hardState(term, 2, 3))
	}
	r.do(r.entries(100, "gamma", "delta"))
	r.do(hardState(101, 3, 4))
	return r
}

// copied is a testLog on a copy of the flash, not yet open. It shares the twin.
func (r *testLog) copied() *testLog {
	return &testLog{tb: r.tb, shape: r.shape, device: r.device.Clone(always(0)), twin: r.twin}
}

func TestASingleWrongBitAnywhereLosesNothing(t *testing.T) {
	sound := written(t)
	stride := int64(5)
	if testing.Short() {
		stride = 41
	}
	for offset := int64(0); offset < sound.device.Size(); offset += stride {
		r := sound.copied()
		r.device.FlipBits(offset, 1<<(offset/stride%8))
		r.open()
		r.agree(fmt.Sprintf("byte %d", offset))
		equal(t, "damaged", r.Room().Damaged, 0)
	}
}

func TestARottenByteIsNeverServed(t *testing.T) {
	sound := written(t)
	bodies := map[raft.Index]raft.Entry{}
	for index := sound.stored().Base + 1; index <= sound.stored().Last; index++ {
		var into [1]raft.Entry
		sound.twin.Entries(index, index, 0, into[:])
		into[0].Data = bytes.Clone(into[0].Data)
		bodies[index] = into[0]
	}
	stride := int64(3)
	if testing.Short() {
		stride = 31
	}
	outcomes := map[string]int{}
	for offset := int64(0); offset < sound.device.Size(); offset += stride {
		r := sound.copied()
		r.device.FlipBits(offset, 0x5a)
		when := fmt.Sprintf("byte %d", offset)
		refusal := r.tryOpen()
		var stored raft.Stored
		r.Stored(&stored)
		switch {
		case refusal != (nor.Refusal{}):
			outcomes[refusal.Reason.String()]++
			if _, code := r.Durable(); code != raft.StorageFailed {
				t.Fatalf("%s: refused, and yet %v", when, code)
			}
		case stored.Written == r.stored().Written-1:
			outcomes["the last write is taken for a torn one"]++
		case r.Room().Damaged != 0:
			outcomes["a body was repaired"]++
			index := r.Room().Damaged
			var into [1]raft.Entry
			equal(t, "entries read from a lost body on", r.Entries(index, stored.Last, 1<<31, into[:]), 0)
			number := stored.Written + 1
			wrong := bodies[index]
			wrong.Data = []byte(strings.Repeat("x", len(wrong.Data)))
			if wrong.Configuration != nil {
				c := members(9)
				wrong.Configuration = &c
			}
			for _, e := range []raft.Entry{wrong, bodies[index]} {
				equal(t, "damaged", r.Room().Damaged, index)
				r.Write(&raft.Write{Number: number, Kind: raft.WriteRepair, Entries: []raft.Entry{e}})
				number++
			}
			equal(t, "damaged after the repair", r.Room().Damaged, 0)
			r.open()
			same := strings.Replace(describe(r), fmt.Sprint("Written:", number-1), fmt.Sprint("Written:", r.stored().Written), 1)
			equal(t, when+", repaired", same, describe(r.twin))
		default:
			outcomes["no harm"]++
			r.agree(when)
		}
	}
	t.Log(outcomes)
	for _, what := range []string{"a body was repaired", "no harm", nor.RecordLost.String(), nor.SnapshotLost.String()} {
		if outcomes[what] == 0 {
			t.Errorf("%s: this should have happened", what)
		}
	}
}

func TestWhatRotsWhileTheLogIsOpenIsNotServedEither(t *testing.T) {
	sound := written(t)
	want := describe(sound.twin)
	lines := map[string]bool{}
	for line := range strings.Lines(want) {
		lines[strings.TrimSpace(line)] = true
	}
	for offset := int64(0); offset < sound.device.Size(); offset += 17 {
		r := sound.copied()
		r.open()
		r.device.FlipBits(offset, 0x5a)
		got := describe(r)
		if _, code := r.Durable(); got == want || code != raft.OK {
			continue
		}
		damaged := r.Room().Damaged
		if damaged == 0 {
			t.Fatalf("byte %d: nothing was said, and got\n%s\nwant\n%s", offset, got, want)
		}
		for line := range strings.Lines(got) {
			if line = strings.TrimSpace(line); !lines[line] && !strings.HasPrefix(line, fmt.Sprint(damaged, " ")) {
				t.Fatalf("byte %d: entry %d is said to be damaged, and got\n%s\nwant\n%s", offset, damaged, got, want)
			}
		}
	}
}

func TestGarbageOfEarlierUsesIsAnEmptyStore(t *testing.T) {
	for seed := range random(300) {
		choices := seed
		garbage := make([]byte, small.Sectors*small.SectorBytes)
		for i := range garbage {
			garbage[i] = byte(choices.Draw(256))
		}
		r := newTestLog(t, small, &choices)
		r.device.Fill(0, garbage)
		r.open()
		r.agree("garbage")
		r.do(founded())
		r.open()
		r.agree("founded")
	}
}

// A flash with stuck bits keeps working while it has writable space, and then
// reports a failure.
func TestAWornFlashIsNeverWrong(t *testing.T) {
	outcomes := map[string]int{}
	for seed := range 60 {
		choices := random(seed)
		s := shapes[seed%len(shapes)]
		s.Endurance = 10
		r := newTestLog(t, s, &choices)
		life, failed := 0, false
		for ; life < 400 && !failed; life++ {
			for range choices.Draw(60) {
				if failed = !r.writeOne(choices.Draw); failed {
					break
				}
			}
			if refusal := r.tryOpen(); refusal != (nor.Refusal{}) {
				outcomes[refusal.Reason.String()]++
				break
			}
			var stored raft.Stored
			r.Stored(&stored)
			r.twin.CrashKeeping(stored.Written)
			r.agree(fmt.Sprintf("seed %d, life %d", seed, life))
		}
		least, most := r.erases()
		if most <= s.Endurance {
			t.Fatalf("seed %d: failed after %d to %d erases", seed, least, most)
		}
		outcomes["erases"] += int(least)
		if failed {
			outcomes["failed"]++
		}
	}
	t.Log(outcomes)
}

func TestASectorThatCannotBeErasedIsPassedOver(t *testing.T) {
	s := shapes[3]
	r := newTestLog(t, s, always(0))
	broken := &unerasable{r.device, 5}
	r.openOn(broken)
	for i := range 4000 {
		if r.Room().Entries < 10 {
			r.do(r.taken(r.stored().Last, "state"))
			r.do(r.compaction(r.stored().Last))
		}
		r.do(r.entries(1, fmt.Sprint("entry ", i)))
		if i%100 == 0 {
			r.openOn(broken)
			r.agree("with a broken sector")
		}
	}
	if r.device.Erases(4) < 10 {
		t.Errorf("only %d erases", r.device.Erases(4))
	}
}

// The mark of a sector says that another has begun, which the next start would miss.
func TestASectorThatSeemsMarkedWhenItIsErasedIsPassedOver(t *testing.T) {
	r := newTestLog(t, shapes[3], always(0))
	r.device.Stick(5*r.shape.SectorBytes-64, 0x0f, 0)
	for term := raft.Term(1); term < 1000; term++ {
		r.do(hardState(term, 1, 0))
		if term%50 == 0 {
			r.open()
			r.agree(fmt.Sprintf("term %d", term))
		}
	}
}

func TestAPartOfASectorThatTakesNoRecordsIsLeft(t *testing.T) {
	r := newTestLog(t, small, always(0))
	for at := int64(1000); at < 2000; at++ {
		r.device.Stick(3*small.SectorBytes+at, 0, 0xff)
	}
	r.do(r.entries(1, "alpha", "beta"))
	for term := raft.Term(2); term < 1000; term++ {
		r.do(hardState(term, 1, 2))
	}
	r.agree("written to")
	r.open()
	r.agree("opened again")
}

// unerasable is a flash with a sector that can't be erased.
type unerasable struct {
	nor.Device
	sector int64
}

func (s *unerasable) EraseBlocks(start, count int64) error {
	if start <= s.sector && s.sector < start+count {
		return flash.ErrOff
	}
	return s.Device.EraseBlocks(start, count)
}

// An entry replaced another; its record, perhaps the last of a sector, is lost. The one
// before must not come back.
func TestWhatAnEntryReplacedNeverComesBack(t *testing.T) {
	refused := 0
	for fill := raft.Term(2); fill < 100; fill++ {
		r := newTestLog(t, small, always(0))
		r.do(r.entries(1, "alpha", "beta"))
		r.do(raft.Write{Kind: raft.WriteTruncate, Index: 2})
		for term := raft.Term(2); term < fill; term++ {
			r.do(hardState(term, 1, 1))
		}
		r.do(r.entries(100, "gamma"))
		at, _ := r.Body(2)
		r.do(hardState(101, 1, 1))
		r.do(hardState(102, 1, 1))
		r.device.FlipBits(int64(at)-20, 0x5a)
		if refusal := r.tryOpen(); refusal.Reason == nor.RecordLost {
			refused++
		} else {
			r.agree(fmt.Sprintf("after %d others", fill))
		}
	}
	equal(t, "refused", refused, 98)
}

// A write whose mark can't be seen would be left out by the next restart.
func TestAWriteIsAcknowledgedOnlyOnceItsMarkCanBeSeen(t *testing.T) {
	sound := written(t)
	sound.open()
	trial := sound.copied()
	trial.open()
	entry := sound.entries(102, "epsilon.")
	entry.Number = sound.stored().Written + 1
	trial.Write(&entry)
	at, size := trial.Body(entry.Entries[0].Index)
	r := &testLog{tb: t, shape: small, device: sound.device.Clone(always(0)), twin: sound.twin}
	r.open()
	r.device.Stick(int64(at+size), 0, 0xff)
	r.do(entry)
	r.open()
	r.agree("with a place that takes no mark")
}

// Else the log would be taken for what it was when its newest sector began, with votes
// forgotten.
func TestASectorThatIsGoneIsMissed(t *testing.T) {
	sound := written(t)
	refused := 0
	for sector := range sound.shape.Sectors {
		r := sound.copied()
		if err := r.device.EraseBlocks(sector, 1); err != nil {
			t.Fatal(err)
		}
		switch refusal := r.tryOpen(); refusal.Reason {
		case nor.Opened:
			r.agree("without a sector that is not needed")
		case nor.SectorLost:
			refused++
		default:
			t.Fatalf("without sector %d: %v", sector, refusal.Reason)
		}
	}
	equal(t, "refused", refused, 2)
}
