package embedded_test

import (
	"flag"
	"fmt"
	"hash/crc32"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/raft"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "the first seed of the simulated boards")
	seedCount = flag.Uint64("seeds", 40, "how many seeds to run")
)

// longSweep is how many seeds must evaluate every counted rule.
const longSweep = 200

// Each seed draws boards, sizes, requests and faults, and runs twice. TESTING.md lists what is checked.
func TestBoardsKeepTheirPromisesUnderSeededFaults(t *testing.T) {
	events, failures := map[string]int{}, 0
	for seed := *firstSeed; seed < *firstSeed+*seedCount && failures < 10; seed++ {
		first, err := runSeed(seed, events)
		if again, _ := runSeed(seed, map[string]int{}); err == nil && again != first {
			err = fmt.Errorf("got the hash %x in a second run, want %x", again, first)
		}
		if err != nil {
			failures++
			t.Errorf("-first-seed=%d -seeds=1: %v", seed, err)
		}
	}
	for _, rule := range countedRules {
		if *seedCount >= longSweep && failures == 0 && events[rule] == 0 {
			t.Errorf("got no evaluation of %q in %d seeds, want at least one", rule, *seedCount)
		}
	}
	t.Log(events)
}

// A world is one run.
type world struct {
	*lockstep.Cluster
	model
	random *rand.Rand
	events map[string]int
	hash   uint64 // of all frames, with their times

	settings   embedded.Settings
	logEntries int
	hold       raft.Duration
	requests   []string
	founders   raft.Configuration
	boards     []*seededBoard

	owners  map[raft.Member]int // the life of a board in which it had an identity
	late    []lateFrame
	startOf map[uint32]int // which start of its board had a boot ID

	members   raft.Configuration // the latest that was seen committed
	membersAt raft.Index
	gone      map[raft.Member]bool // removed by an operator
}

// A lateFrame is a copy that arrives much later.
type lateFrame struct {
	from  int
	to    raft.ID
	bytes []byte
}

func oneOf[T any](w *world, values ...T) T { return values[w.random.IntN(len(values))] }

// someOf leaves some values out and repeats others, so that what is left is dense.
func someOf[T any](w *world, values ...T) (some []T) {
	for _, value := range values {
		some = append(some, slices.Repeat([]T{value}, oneOf(w, 0, 1, 1, 4))...)
	}
	return append(some, values[0])
}

// Draw implements [flash.Choices].
func (w *world) Draw(bound uint64) uint64 { return w.random.Uint64N(bound) }

func (w *world) must(err error) {
	if err != nil {
		w.fail("%v", err)
	}
}

func runSeed(seed uint64, events map[string]int) (hash uint64, err error) {
	w := newWorld(seed, events)
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("at %d ms: %v%s", w.Now()/millisecond, cause, w.describe())
		}
	}()
	w.must(w.Found(0))
	w.pass(oneOf(w, 0, 3*timeout, 3*timeout))
	faults := someOf(w, w.cutPower, w.cutPowerInFlash, w.cutLinks, w.disturb, w.pause, w.erase, w.replaceAny, w.transfer,
		w.replay, w.putBackOldCopy, w.remove, w.plugInSpare, w.wearOut)
	for range 20 {
		b := oneOf(w, w.boards...)
		if leader := w.leader(); leader != nil && w.Draw(3) == 0 {
			b = leader
		}
		oneOf(w, faults...)(b)
		if w.pass(raft.Instant(w.Draw(uint64(oneOf(w, beat, timeout, 4*timeout))))); w.Draw(3) == 0 {
			w.repair()
			w.pass(raft.Instant(w.Draw(uint64(3 * timeout))))
		}
		for _, harmed := range w.boards {
			if harmed.fate != unharmed && w.Draw(5) == 0 {
				w.erase(harmed)
			}
		}
	}
	w.settle()
	return w.hash, nil
}

func newWorld(seed uint64, events map[string]int) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 2)), events: events, settings: settings, owners: map[raft.Member]int{}}
	w.model = model{states: []tally{{}}, indexes: []raft.Index{0}, fail: func(format string, values ...any) {
		panic(fmt.Sprintf(format, values...))
	}}
	w.startOf, w.gone = map[uint32]int{}, map[raft.Member]bool{}
	s := &w.settings
	s.Reserve, s.StallTimeout, s.MaxUncommittedBytes = 28, 20*s.ElectionTimeout, 1024
	s.ChunkBytes, s.Keep, s.MaxClockErrorPPM = oneOf[uint32](w, 64, 256), oneOf[raft.Index](w, 0, 16), 500
	w.logEntries, w.hold = oneOf(w, 64, 128, 256), oneOf(w, s.ElectionTimeout/4, s.ElectionTimeout, 3*s.ElectionTimeout)
	w.requests = append(someOf(w, "call", "call", "ask", "propose", "submit", "read"), oneOf(w, "call", "call", "compact"))
	w.Cluster = lockstep.New(oneOf(w, 1, 3, 3, 3, 3, 5, 5, 7), seed, func(c *lockstep.Cluster, number int, seed uint64) lockstep.Server {
		b := &seededBoard{world: w, lost: true, board: &board{
			cluster: c, number: number, random: rand.New(rand.NewPCG(seed, 0)), ratePPM: oneOf[int64](w, -500, 0, 500),
		}}
		w.must(b.Wipe())
		w.founders.Members[number-1] = raft.Member{ID: raft.ID(number), Incarnation: 1}
		w.founders.Voters |= 1 << (number - 1)
		w.boards = append(w.boards, b)
		return b
	})
	return w
}

func (w *world) describe() (text string) {
	for _, b := range w.boards {
		text += fmt.Sprintf("\nboard %d %s, lost %v, calls %v, open %d, commands %d of %d, drives %v",
			b.number, b.fate, b.lost, b.onCall != nil, len(b.open), b.state.count, w.count(), b.drivesUntil > b.Now())
		if b.hasPower() {
			s := b.status()
			text += fmt.Sprintf(": %v %v", s, *s.Configuration)
		}
	}
	return text
}

// carry sends a frame, and now and then keeps a copy. Heartbeats would crowd out the others.
func (w *world) carry(from int, to raft.ID, frame []byte) {
	w.hash = (w.hash ^ uint64(crc32.ChecksumIEEE(frame)) ^ uint64(w.Now())<<16) * 0x100000001b3
	if kind := raft.MessageKind(frame[5]); w.Draw(64) == 0 || (kind == raft.Append || kind > raft.FetchEntryReply) && w.Draw(4) == 0 {
		w.late = append(w.late, lateFrame{from, to, slices.Clone(frame)})
	}
	w.Send(from, to, frame)
	if int(to) != from && int(to) <= len(w.boards) && w.boards[to-1].spare != nil {
		spare := w.boards[to-1].spare
		spare.inbox = append(spare.inbox, slices.Clone(frame))
	}
}

// pass lets time pass under requests.
func (w *world) pass(length raft.Instant) {
	for end := w.Now() + length; w.Now() < end; {
		w.step(raft.Instant(w.Draw(oneOf[uint64](w, millisecond, 2*beat))))
		if b := oneOf(w, w.boards...); b.hasPower() {
			b.request()
		}
	}
}

// step lets time pass, and checks the boards.
func (w *world) step(length raft.Instant) {
	w.must(w.Until(w.Now() + length))
	for _, b := range w.boards {
		if b.on && b.flash.Off() {
			w.events["power cuts within the flash"]++
			w.cutPower(b)
		}
		if b.on && !b.flash.Off() {
			w.check(b)
		}
		if b.spare != nil {
			b.spare.runAsSpare()
		}
	}
}

// leader returns the one with the highest term, or nil.
func (w *world) leader() (leader *seededBoard) {
	highest := raft.Term(0)
	for _, b := range w.boards {
		if term, leads := b.Leads(); leads && b.hasPower() && term > highest {
			leader, highest = b, term
		}
	}
	return leader
}

// await gives a healthy cluster ample time for something.
func (w *world) await(what string, holds func() bool) {
	for end := w.Now() + 40*timeout; !holds(); w.step(beat) {
		if w.Now() > end {
			w.fail("waited in vain for %s", what)
		}
	}
}

// settle ends all faults. One command must then replace each lost board, and all requests must be answered.
func (w *world) settle() {
	w.repair()
	for _, b := range w.boards {
		b.spare = nil
	}
	w.await("a leader", func() bool { return w.leader() != nil })
	w.endFates()
	for _, b := range w.boards {
		for b.lost {
			if b.mustBeErased {
				w.pass(timeout)
				w.erase(b)
				w.repair()
			}
			w.replace(b, oneOf(w, w.boards...))
			w.await(fmt.Sprint("the replacement of board ", b.number), func() bool { return !b.lost || b.mustBeErased })
		}
	}
	w.pass(timeout)
	w.await("answers, equal voters and a driven output", func() bool {
		leader := w.leader()
		isDriven := leader != nil && leader.drivesUntil > leader.Now()
		return isDriven && !slices.ContainsFunc(w.boards, func(b *seededBoard) bool {
			s := b.status()
			return b.onCall != nil || len(b.open) > 0 || b.state.count != w.count() || s.Applied != leader.status().Last ||
				s.Configuration.Find(s.Identity.Self)&s.Configuration.Voters == 0 ||
				bits.OnesCount(uint(s.Configuration.AllMembers())) != len(w.boards)
		})
	})
}
