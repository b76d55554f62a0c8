package embedded_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/memory"
	"github.com/driftless-raft/driftless/storage/nor"
)

const (
	millisecond = 1_000_000

	frameBytes    = 1024 // of which a server's build needs more than a board's
	responseBytes = 48   // of the contract's machine, and its commands
	appliedSlots  = 512
	requests      = 16
	logEntries    = 256
	logBlocks     = 8
)

type node = embedded.Node

// A board is a server on the host, in virtual time: a node of package embedded over a
// store in memory, or in a flash.
type board struct {
	node
	cluster  *lockstep.Cluster
	number   int
	settings embedded.Settings
	machine  func() statemachine.Machine // as it is when power comes
	client   embedded.Client
	ratePPM  int64 // by which its clock is fast
	empty    bool  // it waits to be told who it is

	store    store
	flash    *flash.Device // nil: the store is in memory
	log      nor.Log       // there
	program  program       // which knows of the history there
	random   *rand.Rand
	deadline raft.Instant // by its clock
	polls    int
	core     *raft.Node // since the board was started last
	journal  *trace.Journal
	recorded bytes.Buffer
}

// A store is a log in memory as a node wants it.
type store struct {
	memory.Blocks
	spoilt bool       // its snapshot can't be read
	lost   raft.Index // an entry of which it will find out that it can't be read
	failed bool       // it has
}

// Header implements [raft.Storage].
func (s *store) Header(i raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	if s.failed = s.failed || s.lost == i && i != 0; s.failed {
		return 0, 0, 0, false
	}
	return s.Blocks.Header(i)
}

// Durable implements [raft.Storage].
func (s *store) Durable() (uint64, raft.Code) {
	if s.failed {
		return 0, raft.StorageFailed
	}
	return s.Blocks.Durable()
}

// LoadSnapshot implements [embedded.Store].
func (s *store) LoadSnapshot(into []byte) int {
	if s.spoilt || len(s.SnapshotBytes()) > len(into) {
		return 0
	}
	return copy(into, s.SnapshotBytes())
}

// Maintain implements [embedded.Store]: in memory there is nothing to do ahead of need.
func (*store) Maintain() bool { return false }

// newBoard makes a board that has no power. Everything in it follows from the seed.
func newBoard(c *lockstep.Cluster, number int, seed uint64) *board {
	b := &board{
		cluster: c, number: number, settings: settings, machine: contract.NewMachine,
		random: rand.New(rand.NewPCG(seed, 0)), deadline: embedded.Never,
	}
	b.client = b
	b.store.Format(&memory.Memory{
		Blocks: logBlocks, Entries: make([]memory.EntrySlot, logEntries), Bytes: make([]byte, 16384),
		Configurations: make([]memory.ConfigurationSlot, 16),
		Snapshots:      [2][]byte{make([]byte, 4096), make([]byte, 4096)},
	})
	b.journal = trace.NewJournal(&b.recorded, "test")
	return b
}

// settings are every board's. The bytes of messages are what fits in a frame.
var settings = embedded.Settings{
	Settings: raft.Settings{
		ElectionTimeout: lockstep.ElectionTimeout, Heartbeat: 60 * millisecond,
		MaxMessageBytes: 128, MaxInflightBytes: 512, MaxUncommittedBytes: 4096, ChunkBytes: 64,
		Reserve: 16 + logEntries/logBlocks, LeaseReads: true, MaxClockErrorPPM: 500,
	},
	Keep: 16,
}

// power switches a board on: its machine begins anew, its store is what it was.
func (b *board) power() {
	deps := &embedded.Dependencies{Clock: b, Store: &b.store, Link: cable{b}, Transport: &b.node, Machine: b.machine(), Client: b.client, Observer: b}
	if b.flash != nil {
		deps.Store, deps.HistoryStore = b.openFlash()
	}
	b.Init(&b.settings, deps,
		&embedded.Memory{
			Frame: make([]byte, frameBytes), State: make([]byte, 4096), Requests: make([]embedded.RequestSlot, requests),
			Applied: make([]embedded.AppliedSlot, appliedSlots), Bytes: make([]byte, appliedSlots*2*responseBytes),
		})
}

// Start implements [lockstep.Server].
func (b *board) Start(self *raft.Identity, founding *raft.Configuration) error {
	b.power()
	refusal := b.node.Start()
	if refusal.Code == raft.EmptyStore {
		switch {
		case b.empty:
			return nil
		case founding != nil:
			refusal = b.Bootstrap(self, founding)
		default:
			refusal = b.Join(self)
		}
	}
	if refusal.Code != raft.OK && refusal.Code != raft.Code(embedded.StoreOutdated) {
		return fmt.Errorf("the node does not start: %v", refusal.Code)
	}
	return b.Wake()
}

// Crash implements [lockstep.Server].
func (b *board) Crash() error {
	if b.flash == nil {
		b.store.Crash()
	}
	return nil
}

// Wipe implements [lockstep.Server].
func (b *board) Wipe() error {
	if b.flash != nil {
		b.flash = newFlash()
		return nil
	}
	b.store.Wipe()
	return nil
}

// Wake implements [lockstep.Server].
func (b *board) Wake() error {
	b.polls++
	b.deadline = b.Poll(b.Now())
	return nil
}

// Deadline implements [lockstep.Server]: the true time at which the board's clock shows
// its deadline.
func (b *board) Deadline() raft.Instant {
	if b.deadline == embedded.Never {
		return embedded.Never
	}
	truth := b.cluster.Now()
	for ahead := int64(b.deadline - b.shows(truth)); ahead > 0; ahead = int64(b.deadline - b.shows(truth)) {
		truth += raft.Instant(max(1, ahead-ahead/1000))
	}
	return truth
}

// Applied implements [lockstep.Server].
func (b *board) Applied(after uint64) []contract.Applied {
	var list []contract.Applied
	for a := (embedded.Applied{}); b.NextApplied(raft.Index(after), &a); after = uint64(a.Index) {
		next := contract.Applied{Index: uint64(a.Index)}
		if a.Kind == raft.Command {
			next.Command, next.Response = slices.Clone(a.Command), slices.Clone(a.Response)
		}
		list = append(list, next)
	}
	return list
}

// Answered implements [embedded.Client].
func (b *board) Answered(a *embedded.Answer) { b.cluster.Answer(b.number, a) }

// cable is a board's way to its peers.
type cable struct{ board *board }

// Send implements [embedded.Link].
func (c cable) Send(to raft.ID, frame []byte) { c.board.cluster.Send(c.board.number, to, frame) }

// Now implements [raft.Clock].
func (b *board) Now() raft.Instant { return b.shows(b.cluster.Now()) }

// shows is what the board's clock shows at a true time.
func (b *board) shows(truth raft.Instant) raft.Instant {
	return truth + raft.Instant(int64(truth)/1_000_000*b.ratePPM)
}

// Jitter implements [raft.Clock].
func (b *board) Jitter(limit raft.Duration) raft.Duration {
	return raft.Duration(b.random.Uint64N(uint64(limit)))
}

// CountsSuspendedTime implements [raft.Clock].
func (*board) CountsSuspendedTime() bool { return true }

// Started implements [embedded.Observer].
func (b *board) Started(n *raft.Node) {
	b.core = n
	b.journal.Begin(n)
}

// Stepped implements [embedded.Observer].
func (b *board) Stepped(now raft.Instant, in *raft.Input, out *raft.Effects) {
	b.journal.Stepped(b.core, now, in, out)
}

// Close implements [lockstep.Server]. No frame may have been refused, and what the board's
// core did must be what the same core does when it is given the same again.
func (b *board) Close() error {
	if counts := b.Counts(); counts.Unsent > 0 || counts.Damaged > 0 {
		return fmt.Errorf("%d messages fitted into no frame, %d frames were none", counts.Unsent, counts.Damaged)
	}
	if err := b.journal.Close(); err != nil {
		return err
	}
	replayed, err := trace.ReplayJournal(&b.recorded, nil)
	if err != nil {
		return fmt.Errorf("the journal: %w", err)
	}
	if replayed.Inputs == 0 || replayed.Node != *b.core {
		return fmt.Errorf("the journal, of %d inputs, leads to another state", replayed.Inputs)
	}
	return nil
}
