package nor_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

var cuts = flag.Int("nor.cuts", 4000, "how often random histories lose their power in all")

// script is a history with a write of every kind, long enough to go through all sectors.
func script(r *testLog) []func() bool {
	received, adopted := leaderSnapshot(14, 4, "received"), leaderSnapshot(11, 3, "adopted")
	w := func(next func() raft.Write) func() bool { return func() bool { return r.try(next()) } }
	plain := func(write raft.Write) func() bool { return func() bool { return r.try(write) } }
	steps := []func() bool{
		plain(founded()), plain(hardState(1, 1, 0)),
		w(func() raft.Write { return r.entries(1, "a", "bb", "ccc") }),
		w(func() raft.Write { return r.entries(1, "", strings.Repeat("long", 20)) }),
		plain(raft.Write{Kind: raft.WriteTruncate, Index: 3}),
		w(func() raft.Write { return r.configured(2, members(2)) }),
		w(func() raft.Write { return r.entries(2, "dd", "e", "f") }),
		w(func() raft.Write { return r.taken(4, "first state") }),
		w(func() raft.Write { return r.compaction(2) }),
		w(func() raft.Write { return r.taken(6, strings.Repeat("second", 30)) }),
		w(func() raft.Write { return r.compaction(6) }),
		w(func() raft.Write { return r.entries(3, "h", "i", "j", "k", "l") }),
		plain(raft.Write{Kind: raft.WriteChunk, Snapshot: adopted, Chunk: []byte("ado")}),
		plain(raft.Write{Kind: raft.WriteChunk, Snapshot: adopted, Offset: 3, Chunk: []byte("pted")}),
		plain(raft.Write{Kind: raft.WriteInstallKeepLog, Snapshot: adopted}),
		plain(raft.Write{Kind: raft.WriteChunk, Snapshot: received, Chunk: []byte("received")}),
		plain(raft.Write{Kind: raft.WriteInstall, Snapshot: received}),
		w(func() raft.Write { return r.entries(5, "m", "n") }),
	}
	for term := raft.Term(6); term < 60; term++ {
		steps = append(steps, plain(hardState(term, 2, 14)))
		if term%10 == 0 {
			steps = append(steps, func() bool { r.Maintain(); return !r.device.Off() })
		}
	}
	return steps
}

// run goes through the script until the power fails, and reports whether it does.
func (r *testLog) run() bool {
	for _, step := range script(r) {
		if !step() {
			if !r.device.Off() {
				r.tb.Fatal("a write failed although there is power")
			}
			return true
		}
	}
	return false
}

// A power failure falls within each step of a history, and leaves of what was being
// programmed or erased whatever the flash likes; and another within its recovery.
func TestAPowerFailureAtAnyStepLeavesAPrefixOfTheWrites(t *testing.T) {
	stride := uint64(1)
	if *cuts < 100_000 {
		stride = 23
	}
	for block := int64(1); block <= 32; block *= 4 {
		t.Run(fmt.Sprintf("blocks of %d", block), func(t *testing.T) {
			t.Parallel()
			s, failures := small, 0
			s.BlockBytes, s.PageBytes = block, 64
			for step := uint64(0); ; step += stride {
				seed := random(step)
				var choices flash.Choices = &seed
				if kind := step / stride % 8; kind < 5 {
					choices = always(kind)
				}
				r := newTestLog(t, s, choices)
				r.device.CutAfter(step)
				if !r.run() {
					break
				}
				failures++
				second := seed.Draw(800)
				r.recover(fmt.Sprintf("step %d, then %d", step, second), func() (uint64, bool) {
					again := second != 0
					defer func() { second = 0 }()
					return second, again
				})
				r.do(hardState(99, 3, 0))
				for range 3 { // what reads well only by luck will not always
					r.open()
					r.agree("opened again")
				}
			}
			t.Logf("%d power failures", failures)
			if failures < 100 {
				t.Error("too few")
			}
		})
	}
}

// writeOne makes a write of any kind that is possible.
func (r *testLog) writeOne(draw func(uint64) uint64) bool {
	stored := r.stored()
	term := stored.BaseTerm + 1 + raft.Term(stored.Written/16)
	above := max(stored.Base, stored.Snapshot.Index)
	text := func(bytesMax uint32) string {
		return strings.Repeat(string(rune('a'+draw(26))), int(draw(uint64(bytesMax)+1)))
	}
	switch draw(16) {
	case 0, 1:
		return r.try(hardState(term, raft.ID(draw(3)), stored.Last))
	case 2:
		if stored.Last > above {
			return r.try(raft.Write{Kind: raft.WriteTruncate, Index: above + 1 + raft.Index(draw(uint64(stored.Last-above)))})
		}
	case 3, 4:
		if stored.Last > above {
			return r.try(r.taken(above+1+raft.Index(draw(uint64(stored.Last-above))), text(r.shape.snapshot)))
		}
	case 5, 6:
		if to := min(stored.Last, stored.Snapshot.Index); to > stored.Base {
			return r.try(r.compaction(to))
		}
	case 7:
		state := text(r.shape.buffer)
		s := leaderSnapshot(stored.Last+5, term, state)
		half := len(state) / 2
		return r.try(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Chunk: []byte(state[:half])}) &&
			r.try(raft.Write{Kind: raft.WriteChunk, Snapshot: s, Offset: uint64(half), Chunk: []byte(state[half:])}) &&
			(draw(2) == 0 || r.try(raft.Write{Kind: raft.WriteInstall, Snapshot: s}))
	case 8:
		if r.Room().Entries > 0 {
			return r.try(r.configured(term, members(raft.ID(1+draw(9)))))
		}
	case 9:
		r.Maintain()
	case 10:
		if r.shape.userData > 0 {
			return r.writeUserData("n" + text(r.shape.userData-1))
		}
	default:
		room := r.Room()
		var texts []string
		for range min(draw(6), uint64(room.Entries)) {
			texts = append(texts, text(min(room.Bytes, r.shape.buffer)))
			room.Bytes -= uint32(len(texts[len(texts)-1]))
		}
		return r.try(r.entries(term, texts...))
	}
	return !r.device.Off()
}

// shapes are flashes of all kinds of blocks, and of logs that fill them.
var shapes = []shape{
	small,
	{flash.Options{Sectors: 4, SectorBytes: 4096, BlockBytes: 1, PageBytes: 256}, 24, 600, 100, 60, 90},
	{flash.Options{Sectors: 5, SectorBytes: 2048, BlockBytes: 8}, 12, 100, 50, 50, 0},
	{flash.Options{Sectors: 8, SectorBytes: 4096, BlockBytes: 8, PageBytes: 64}, 100, 3000, 800, 200, 300},
	{flash.Options{Sectors: 11, SectorBytes: 2048, BlockBytes: 32}, 20, 1000, 300, 100, 80},
}

// full is a shape with as much data as there can be.
func full(s shape) shape {
	for step := uint32(1 << 16); step > 0; step /= 2 {
		s.bytes += step
		r := &testLog{shape: s, device: flash.New(s.Options, always(0))}
		if r.tryOpen().Reason == nor.TooLittleFlash {
			s.bytes -= step
		}
	}
	return s
}

func TestRandomHistoriesLoseNothingAcknowledgedToPowerFailures(t *testing.T) {
	const each = 500
	for history := range (*cuts + each - 1) / each {
		s := shapes[history%len(shapes)]
		if history/len(shapes)%2 == 1 {
			s = full(s)
		}
		t.Run(fmt.Sprint(history), func(t *testing.T) {
			t.Parallel()
			choices := random(history)
			r := newTestLog(t, s, &choices)
			for failure := 0; failure < each; {
				r.device.CutAfter(choices.Draw(1 << choices.Draw(15)))
				for r.writeOne(choices.Draw) {
				}
				if !r.device.Off() {
					t.Fatalf("failure %d: a write failed although there is power", failure)
				}
				r.recover(fmt.Sprintf("failure %d", failure), func() (uint64, bool) {
					failure++
					return choices.Draw(1 << choices.Draw(12)), choices.Draw(3) == 0
				})
			}
		})
	}
}

// A store that could be founded a second time, or by halves, could vote twice.
func TestAnInterruptedBootstrapLeavesAStoreThatIsEmptyOrComplete(t *testing.T) {
	unowned, whole := 0, 0
	for step := uint64(0); ; step++ {
		choices := random(step)
		r := &testLog{tb: t, shape: small, device: flash.New(small.Options, &choices)}
		r.device.CutAfter(step)
		var driver raft.Driver
		configuration := members(1)
		if r.tryOpen() == (nor.Refusal{}) {
			if refusal := driver.Bootstrap(r, &identity, &configuration); refusal.Code != raft.OK {
				t.Fatalf("step %d: %v", step, refusal.Code)
			}
		}
		if !r.device.Off() {
			break
		}
		r.device.PowerOn()
		r.open()
		refusal := driver.Bootstrap(r, &identity, &configuration)
		switch refusal.Code {
		case raft.OK:
			unowned++
		case raft.NotEmpty:
			whole++
		default:
			t.Fatalf("step %d: %v", step, refusal.Code)
		}
		var stored raft.Stored
		r.Stored(&stored)
		if stored != (raft.Stored{Identity: identity, Snapshot: raft.Snapshot{Configuration: configuration}, Written: 1}) {
			t.Fatalf("step %d: %+v", step, stored)
		}
	}
	if unowned == 0 || whole == 0 {
		t.Errorf("%d stores had no identity, and %d whole: both should have happened", unowned, whole)
	}
}

// starting is a testLog, and how many steps the next start takes until the second head of its new
// sector, which the mark of the sector before follows.
func starting(t *testing.T) (sound *testLog, second uint64) {
	sound = written(t)
	for range 3 { // until the oldest sector is carried over
		sound.open()
	}
	before := sound.device.Steps()
	trial := sound.copied()
	trial.open()
	return sound, trial.device.Steps() - before - 32 - 4
}

// The power fails while the heads of a new sector are programmed, and again while the next
// restart erases whatever it takes to be needless. If the second restart took the new sector
// for what the first did not, it would miss what was erased, or go by what was about to be.
func TestEveryRestartJudgesAHeadInDoubtAlike(t *testing.T) {
	sound, second := starting(t)
	for cut := second - 2; cut < second+2; cut++ {
		for seed := range random(400) {
			choices := seed + random(cut)*1000
			r := &testLog{tb: t, shape: small, device: sound.device.Clone(&choices), twin: sound.twin}
			r.device.CutAfter(cut)
			r.tryOpen()
			r.device.PowerOn()
			r.device.CutAfter(choices.Draw(flash.EraseSteps))
			r.tryOpen()
			r.device.PowerOn()
			r.open()
			r.agree(fmt.Sprintf("cut at %d, seed %d", cut, seed))
		}
	}
}

// decided is a flash's choices by a list, and one for all that follow.
type decided struct {
	next []uint64
	then uint64
}

func (d *decided) Draw(bound uint64) uint64 {
	if len(d.next) == 0 {
		return min(d.then, bound-1)
	}
	choice := d.next[0]
	d.next = d.next[1:]
	return choice
}

// The power fails at the first byte of a new sector's second header and leaves
// its bits unstable. The next start reads zeros and continues from there;
// later starts read ones.
func TestASectorThatAnotherFollowsHasBegunHoweverItsSecondHeadReads(t *testing.T) {
	sound, second := starting(t)
	choices := &decided{next: []uint64{0, 1, 0xff}}
	r := &testLog{tb: t, shape: small, device: sound.device.Clone(choices), twin: sound.twin}
	r.device.CutAfter(second)
	r.tryOpen()
	r.device.PowerOn()
	r.open()
	choices.then = 0xff
	for range 2 * small.Sectors {
		r.open()
		r.agree("opened again")
	}
}
