package embedded_test

import (
	"errors"
	"slices"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/session"
	"github.com/driftless-raft/driftless/storage/nor"
	"github.com/driftless-raft/driftless/wire"
)

// A seededBoard is wired as package application wires one, with a flash that may lose power within any step.
type seededBoard struct {
	*board
	world *world
	on    bool
	life  int  // how often it was erased
	lost  bool // the cluster can't count on it as a voter

	starts        int // since it was erased
	mustBeErased  bool
	outlivesFlash bool // as the voltage falls, the processor runs on for a moment

	fate       fate
	hasStopped bool         // a check has seen that since its start
	copied     *flashCopy   // or nil
	stopsBy    raft.Instant // if it is an old copy
	spare      *seededBoard // also gets the frames for its ID, or nil
	inbox      [][]byte     // if it is a spare

	received    wire.Frame
	knownStarts map[raft.Member]int          // the latest of each peer that it has accepted
	heardAt     map[raft.Member]raft.Instant // by its own clock
	followedAt  raft.Instant                 // when it last ran without leading

	state       *tallyMachine
	caller      embedded.Caller
	shell       embedded.Shell
	output      embedded.Output
	driveAt     raft.Instant
	drivesUntil raft.Instant // by its own clock

	tags    uint32
	open    map[uint32]func(*embedded.Answer)
	onCall  func(*embedded.Answer) // nil unless the caller has a request
	earlier []*command             // calls that must not be applied after a later one
}

const (
	seededCluster       = 7
	seededSnapshotBytes = 64 + raft.MaxMembers*(28+1+keptBytes)
	seededPieceBytes    = 256
)

func (b *seededBoard) hasPower() bool { return b.on && (!b.flash.Off() || b.outlivesFlash) }

func (b *seededBoard) status() (s embedded.Status) {
	b.Status(&s)
	return s
}

// Wipe implements [lockstep.Server].
func (b *seededBoard) Wipe() error {
	b.flash = flash.New(flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4, PageBytes: 256}, b.world)
	b.knownStarts, b.heardAt = map[raft.Member]int{}, map[raft.Member]raft.Instant{}
	return nil
}

// Start implements [lockstep.Server]. The board finds out by itself who it is.
func (b *seededBoard) Start(*raft.Identity, *raft.Configuration) error {
	const pieces = seededSnapshotBytes/64 + 1
	w := b.world
	b.starts, b.outlivesFlash, b.hasStopped = b.starts+1, false, false
	b.on, b.open, b.onCall, b.deadline = true, map[uint32]func(*embedded.Answer){}, nil, embedded.Never
	b.node, b.log, b.state, b.output = embedded.Node{}, nor.Log{}, &tallyMachine{board: b}, embedded.Output{Hold: w.hold}
	refusal := b.log.Open(b.flash, &nor.Memory{
		Sectors: make([]nor.Sector, 16), Entries: make([]nor.Address, w.logEntries), Bytes: 8192, Configurations: 4,
		SnapshotBytes: seededSnapshotBytes, Pieces: [2][]nor.Address{make([]nor.Address, pieces), make([]nor.Address, pieces)},
		Buffer: make([]byte, seededPieceBytes), UserDataBytes: embedded.HistoryBytes,
	})
	if !b.hasPower() {
		return nil
	}
	if refusal.Reason != nor.Opened && b.fate != wornOut {
		return errors.New(refusal.Reason.String())
	}
	b.outlivesFlash = w.Draw(2) == 0
	sessions := session.Memory{
		Slots: make([]session.TableEntry, raft.MaxMembers), Responses: make([]byte, raft.MaxMembers*session.CellBytes(keptBytes)),
	}
	b.caller.Init(&b.node, b.state, &sessions, make([]byte, w.settings.MaxMessageBytes))
	b.Init(&w.settings, &embedded.Dependencies{
		Clock: b, Store: &b.log, HistoryStore: &b.log, Flash: &b.log, Link: seededCable{b}, Transport: &b.node,
		Machine: &b.caller, Client: b,
	}, &embedded.Memory{
		Frame: make([]byte, frameBytes), State: make([]byte, seededSnapshotBytes),
		Requests: make([]embedded.RequestSlot, 4), Applied: make([]embedded.AppliedSlot, 1),
	})
	b.shell.Init(&b.node, b)
	b.StandBy(seededCluster, raft.ID(b.number))
	if b.node.Start().Code == raft.EmptyStore {
		b.AutoBootstrap(0, &raft.Identity{Cluster: seededCluster, Self: w.founders.Members[b.number-1]}, &w.founders)
	}
	return b.Wake()
}

// Receive implements [lockstep.Server].
func (b *seededBoard) Receive(frame []byte) {
	if b.hasPower() {
		b.world.deliver(b, frame)
	}
}

// Wake implements [lockstep.Server].
func (b *seededBoard) Wake() error {
	if b.deadline = embedded.Never; !b.hasPower() {
		return nil
	}
	if b.polls++; b.polls > 1_000_000 {
		return errors.New("it never sleeps")
	}
	now := b.Now()
	b.deadline = min(b.drive(now), b.caller.Poll(now), b.Poll(now))
	_, leads := b.Leads()
	if !leads {
		b.followedAt = now
	}
	if a := b.caller.Answer(); a != nil && b.hasPower() {
		judge := b.onCall
		b.onCall = nil
		judge(a)
	}
	return nil
}

// drive asks for the output as long as the board leads, and checks that no other drives it.
func (b *seededBoard) drive(now raft.Instant) raft.Instant {
	w := b.world
	if _, leads := b.Leads(); !leads && b.output.Term() == 0 {
		return embedded.Never
	}
	if now < b.driveAt {
		return b.driveAt
	}
	if b.driveAt = now + 20*millisecond; b.output.MayDrive(&b.node) && b.hasPower() {
		for _, other := range w.boards {
			if other != b && other.drivesUntil > other.Now() {
				w.fail("boards %d and %d drive together", b.number, other.number)
			}
		}
		if b.drivesUntil = now + raft.Instant(w.hold); b.state.count != w.count() {
			w.fail("board %d drives after %d commands, want %d", b.number, b.state.count, w.count())
		}
	}
	return b.driveAt
}

// Write implements [embedded.Console]. The answers go to Answered, so this is a complaint.
func (b *seededBoard) Write(text []byte) {
	b.world.fail("the shell of board %d says %q", b.number, text)
}

// Answered implements [embedded.Client].
func (b *seededBoard) Answered(a *embedded.Answer) {
	judge := b.open[a.Tag]
	switch delete(b.open, a.Tag); {
	case a.Tag == 0 || !b.hasPower():
	case judge == nil:
		b.world.fail("board %d answers request %d twice", b.number, a.Tag)
	default:
		judge(a)
	}
}

// expect returns the tag of a new request.
func (b *seededBoard) expect(judge func(*embedded.Answer)) uint32 {
	b.tags++
	b.open[b.tags] = judge
	return b.tags
}

// request makes one of any kind.
func (b *seededBoard) request() {
	w := b.world
	c, least := w.newCommand(oneOf(w, 0, 0, 3, 20, int(w.settings.MaxMessageBytes)-embedded.CallHeaderBytes-4)), w.count()
	question, ignore := c.bytes[:4], func(*embedded.Answer) {}
	wrote, read := func(a *embedded.Answer) { w.checkWrite(c, a) }, func(a *embedded.Answer) { w.checkRead(question, least, a) }
	switch kind := oneOf(w, w.requests...); kind {
	case "call":
		b.call(b.caller.Call, c.bytes, wrote, c)
	case "ask":
		b.call(b.caller.Ask, question, read, nil)
	case "propose":
		b.Propose(b.expect(wrote), c.bytes)
	case "submit":
		c.mayRepeat = true
		b.Submit(c.bytes)
	case "read":
		b.Read(b.expect(read), oneOf(w, raft.Linearizable, raft.Lease), question)
	case "compact":
		b.Compact(b.expect(ignore))
	}
	w.must(b.Wake())
}

// call makes a request of the caller, which must be Done on a member. The command is nil for a question.
func (b *seededBoard) call(begin func([]byte) bool, request []byte, judge func(*embedded.Answer), c *command) {
	w, given := b.world, slices.Clone(request)
	if begin(given) != (b.onCall == nil) {
		w.fail("the caller of board %d takes two requests, or none", b.number)
	}
	if clear(given); b.onCall != nil {
		return
	}
	if c != nil {
		b.earlier = append(b.earlier, c)
	}
	b.onCall = func(a *embedded.Answer) {
		w.events["calls answered"]++
		if a.Outcome == embedded.Unknown && b.mayBeOut() {
			return
		}
		if a.Outcome != embedded.Done {
			w.fail("board %d: got %+v, want Done", b.number, a)
		}
		if judge(a); c == nil {
			return
		}
		for _, one := range b.earlier {
			one.barred = "a later call of its board was answered"
		}
		b.earlier = nil
	}
}

// A seededCable carries nothing from the instant at which the power fails.
type seededCable struct{ *seededBoard }

// Send implements [embedded.Link].
func (c seededCable) Send(to raft.ID, frame []byte) {
	if c.hasPower() {
		c.world.checkSent(c.seededBoard, frame)
		c.world.carry(c.number, to, frame)
	}
}
