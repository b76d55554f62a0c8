package embedded_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/nor"
	"github.com/driftless-raft/driftless/wire"
)

// noFaults makes a simulated flash reliable.
type noFaults struct{}

func (noFaults) Draw(uint64) uint64 { return 0 }

func newFlash() *flash.Device {
	return flash.New(flash.Options{Sectors: 16, SectorBytes: 8192, BlockBytes: 4}, noFaults{})
}

// A program is what a board with a flash runs.
type program int

const (
	present   program = iota
	earlier           // firmware that knows of no history
	returned          // the present one on flash of 0.6.0, which has no history
	corrupted         // the present one, whose history can't be read
)

// withoutUserData is a log that an earlier program has used.
type withoutUserData struct{ *nor.Log }

func (withoutUserData) ReadUserData([]byte) bool { return false }

// withCorruptUserData is a log that notices corruption only after it has read the bytes, as package nor does.
type withCorruptUserData struct{ *nor.Log }

func (withCorruptUserData) ReadUserData(into []byte) bool {
	into[0] = 3
	return false
}

// openFlash opens the log in a board's flash, as when power comes.
func (b *board) openFlash() (embedded.Store, embedded.HistoryStore) {
	const snapshot, chunk = 4096, 64
	refusal := b.log.Open(b.flash, &nor.Memory{
		Sectors: make([]nor.Sector, 16), Entries: make([]nor.Address, logEntries), Bytes: 16384, Configurations: 16,
		SnapshotBytes: snapshot, Pieces: [2][]nor.Address{make([]nor.Address, snapshot/chunk+1), make([]nor.Address, snapshot/chunk+1)},
		Buffer: make([]byte, 512), UserDataBytes: embedded.HistoryBytes,
	})
	if refusal.Reason != nor.Opened {
		panic(refusal.Reason.String())
	}
	switch b.program {
	case earlier:
		return &b.log, nil
	case returned:
		return &b.log, withoutUserData{&b.log}
	case corrupted:
		return &b.log, withCorruptUserData{&b.log}
	}
	return &b.log, &b.log
}

// newFlashCluster bootstraps a cluster of boards with flashes.
func newFlashCluster(t *testing.T, seed uint64, boards int) *testCluster {
	t.Helper()
	p := &testCluster{t: t, random: rand.New(rand.NewPCG(seed, 1))}
	p.Cluster = lockstep.New(boards, seed, func(c *lockstep.Cluster, number int, seed uint64) lockstep.Server {
		s := &testServer{board: newBoard(c, number, seed), testCluster: p, member: raft.Member{ID: raft.ID(number), Incarnation: 1}, on: true}
		s.machine = func() statemachine.Machine { s.bank = new(bank.Machine); return s.bank }
		s.client, s.answers, s.flash = s, map[uint32]embedded.Answer{}, newFlash()
		p.boards = append(p.boards, s)
		return s
	})
	p.must(p.Found(boards))
	return p
}

// followers are the boards of three that do not lead.
func (p *testCluster) followers() (one, other *testServer) {
	leader := p.leader()
	return p.boards[leader.number%3], p.boards[(leader.number+1)%3]
}

// An old flash image is written back to a board that has acknowledged an entry since. The leader, who has the entry, too,
// has no power, and the third board lacks it. If the old board voted for that one, the entry would be lost.
func TestABoardWithAnOldFlashImageDoesNotVote(t *testing.T) {
	for name, running := range map[string]bool{"copied while stopped": false, "copied while running": true} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20) {
				p := newFlashCluster(t, seed, 3)
				p.leader().write("a", "0")
				old, lagging := p.followers()
				image := old.copiedFlash(running)
				leader := p.leader()
				p.isolate(lagging, true)
				leader.write("a", "1")
				old.powerCut()
				leader.powerCut()
				old.flash = image
				p.isolate(lagging, false)
				old.powerUp()
				p.run(20 * timeout)
				if lagging.status().Role == raft.Leader {
					t.Fatalf("seed %d: a board leads that lacks what was acknowledged", seed)
				}
				if s := old.status(); s.Role != raft.Stopped || s.Reason != embedded.StoreOutdated {
					t.Errorf("seed %d: the board takes part: %v, %v", seed, s.Role, s.Reason)
				}
			}
		})
	}
}

// copiedFlash copies the flash of a follower, and has it continue until its store has a later mark: by a restart, or by
// what its log takes.
func (b *testServer) copiedFlash(running bool) *flash.Device {
	b.testCluster.t.Helper()
	if running {
		image, sequence := b.flash.Clone(noFaults{}), b.log.Sequence()
		for b.log.Sequence() == sequence {
			b.testCluster.leader().write("b", "1")
		}
		b.testCluster.run(2 * beat)
		return image
	}
	b.powerCut()
	image := b.flash.Clone(noFaults{})
	b.powerUp()
	b.testCluster.run(2 * timeout)
	return image
}

func TestAnOutdatedBoardStaysOutWithoutAnotherRecall(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	old, _ := p.followers()
	image := old.copiedFlash(false)
	old.powerCut()
	old.flash = image
	old.powerUp()
	p.until("the board says that its store is outdated", func() bool { return old.answers[0].Reason == embedded.StoreOutdated })
	old.powerCut()
	for _, b := range p.boards {
		if b.on {
			b.powerCut()
		}
	}
	delete(old.answers, 0)
	old.powerUp()
	p.run(10 * timeout)
	if s := old.status(); s.Role != raft.Stopped || s.Reason != embedded.StoreOutdated || old.answers[0].Reason != embedded.StoreOutdated {
		t.Errorf("the board is %v, %v, and says %v", s.Role, s.Reason, old.answers[0].Reason)
	}
	old.refused(old.propose("a", "1"), embedded.StoreOutdated)
}

// The old copy's questions reach nobody, so the leader's heartbeat is all that it hears.
func TestAnOldCopyThatOnlyHearsTheLeaderKnowsWhyItStops(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	old, other := p.followers()
	image := old.copiedFlash(false)
	leader := p.leader()
	leader.write("a", "1")
	p.run(2 * beat)
	old.powerCut()
	p.must(errors.Join(p.Cut(old.number, leader.number), p.Cut(old.number, other.number)))
	old.flash = image
	old.powerUp()
	p.until("the board stops", func() bool { return old.status().Role == raft.Stopped })
	if got := old.status().Reason; got != embedded.StoreOutdated {
		t.Errorf("got %q, want %q", got, embedded.StoreOutdated)
	}
}

// Two leaders in a term say nothing against this board's flash, so its owner must not be told to erase it.
func TestABoardThatHearsASecondLeaderIsNotTakenForAnOutdatedOne(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	b, other := p.followers()
	p.run(2 * timeout)
	s := b.status()
	heartbeat := raft.Message{
		Kind: raft.Heartbeat, Cluster: s.Identity.Cluster, From: other.member, To: b.member, Term: s.Term, Commit: s.Last,
	}
	frame := make([]byte, frameBytes)
	b.node.Receive(frame[:wire.Encode(&heartbeat, &raft.Payload{}, frame)])
	if got, want := b.status().Reason, embedded.Reason(raft.Diverged); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Also where an earlier program has run in between, which drops the history, and beside members that run it.
func TestABoardWithTheFlashThatItHadIsNeverTakenForAnOutdatedOne(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	for round := range 60 {
		b := p.boards[p.random.IntN(3)]
		p.leader().write("a", string(rune('a'+round%26)))
		b.powerCut()
		b.program = program(p.random.IntN(2))
		if b.program == present && round%5 == 0 {
			b.program = returned
		}
		b.powerUp()
		p.run(raft.Instant(p.random.Int64N(int64(3 * timeout))))
		for _, b := range p.boards {
			if s := b.status(); s.Role == raft.Stopped {
				t.Fatalf("round %d: board %d takes no part: %v", round, b.number, s.Reason)
			}
		}
	}
}

func TestABoardWithACorruptHistoryIsNotTakenForAnOutdatedOne(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	b, _ := p.followers()
	p.run(2 * timeout)
	b.powerCut()
	b.program = corrupted
	b.powerUp()
	p.leader().write("a", "1")
	p.run(4 * timeout)
	if s := b.status(); s.Reason != embedded.OK || b.held("a") != "1" {
		t.Errorf("the board holds %q, and says: %v", b.held("a"), s.Reason)
	}
}

func TestAnImageFromBeforeTheHistoryIsOutdated(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	old, _ := p.followers()
	old.powerCut()
	image := old.flash.Clone(noFaults{})
	old.powerUp()
	p.run(2 * timeout)
	old.powerCut()
	old.flash, old.program = image, returned
	old.powerUp()
	p.until("the board notices", func() bool { return old.status().Reason == embedded.StoreOutdated })
}

// The core has a commit index that the flash has failed to store. Peers that were told of it would miss it after the restart.
func TestABoardWhoseFlashHasFailedIsNotTakenForAnOutdatedOne(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	b, _ := p.followers()
	p.run(2 * timeout)
	p.isolate(b, true)
	p.leader().write("a", "1")
	b.flash.CutAfter(0)
	p.isolate(b, false)
	p.until("the store fails", func() bool { return b.status().Reason == embedded.Reason(raft.StorageFailed) })
	p.run(10 * timeout)
	b.powerCut()
	b.flash.PowerOn()
	b.powerUp()
	p.run(4 * timeout)
	if s := b.status(); s.Reason != embedded.OK || b.held("a") != "1" {
		t.Errorf("the board holds %q, and says: %v", b.held("a"), s.Reason)
	}
}
