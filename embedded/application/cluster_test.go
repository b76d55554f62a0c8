package application_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// A chip is a flash with the times of its data sheet.
type chip struct {
	name             string
	shape            flash.Options
	typical, maximum flash.Times
}

var (
	w25q16jv = chip{
		"W25Q16JV",
		flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4, PageBytes: 256},
		flash.Times{Erase: 45 * time.Millisecond, Program: 400 * time.Microsecond},
		flash.Times{Erase: 400 * time.Millisecond, Program: 3 * time.Millisecond},
	}
	s25fl128s = chip{
		"S25FL128S",
		flash.Options{Sectors: 16, SectorBytes: 65536, BlockBytes: 1, PageBytes: 256},
		flash.Times{Erase: 130 * time.Millisecond, Program: 250 * time.Microsecond},
		flash.Times{Erase: 650 * time.Millisecond, Program: 750 * time.Microsecond},
	}
)

func (c *chip) timing() application.Timing {
	return application.TimingFor(raft.Duration(c.maximum.Erase), raft.Duration(c.maximum.Program))
}

// A cluster is the application as member 1, and two nodes like it: a process has room for
// one application. Each board has its own time, which runs ahead while its flash is busy.
// The board that is furthest behind goes next.
type cluster struct {
	*fakeBoard
	chip   *chip
	times  flash.Times
	deaf   bool // frames that arrive during an erase are lost, as with masked interrupts
	random *rand.Rand
	inbox  [3]inbox
	peers  [2]peer
}

var founders = []raft.Member{{ID: 1, Incarnation: 1}, {ID: 2, Incarnation: 1}, {ID: 3, Incarnation: 1}}

// An inbox holds the frames on their way to a board.
type inbox struct {
	frames         []arrival
	deafFrom, deaf raft.Instant // the last erase
}

type arrival struct {
	at    raft.Instant
	frame []byte
}

// next is when the next frame arrives.
func (i *inbox) next() raft.Instant {
	for len(i.frames) > 0 && i.deafFrom < i.frames[0].at && i.frames[0].at < i.deaf {
		i.frames = i.frames[1:]
	}
	if len(i.frames) == 0 {
		return embedded.Never
	}
	return i.frames[0].at
}

func (i *inbox) take(now raft.Instant) []byte {
	if i.next() > now {
		return nil
	}
	frame := i.frames[0].frame
	i.frames = i.frames[1:]
	return frame
}

func (c *cluster) send(now raft.Instant, to uint32, frame []byte) {
	i := &c.inbox[to-1]
	i.frames = append(i.frames, arrival{now + millisecond + raft.Instant(c.random.Uint64N(4*millisecond)), slices.Clone(frame)})
	slices.SortStableFunc(i.frames, func(a, b arrival) int { return int(int64(a.at - b.at)) })
}

// flash returns an erased flash that moves a board's clock.
func (c *cluster) flash(now *raft.Instant, i *inbox) nor.Device {
	return flash.TimedDevice{Device: flash.New(c.chip.shape, noFaults{}), Times: c.times, Wait: func(d time.Duration) {
		if c.deaf && d == c.times.Erase {
			i.deafFrom, i.deaf = *now, *now+raft.Instant(d)
		}
		*now += raft.Instant(d)
	}}
}

// cable is the application's network.
type cable struct{ *cluster }

func (cable) Start(uint32)                   {}
func (c cable) Receive() []byte              { return c.inbox[0].take(c.now) }
func (c cable) Send(to uint32, frame []byte) { c.send(c.now, to, frame) }

// A peer is another board.
type peer struct {
	embedded.Node
	cluster    *cluster
	now, until raft.Instant
	eager      bool // it campaigns before the application does
	log        nor.Log
	machine    bank.Machine
}

func (p *peer) Now() raft.Instant       { return p.now }
func (*peer) CountsSuspendedTime() bool { return true }
func (*peer) Answered(*embedded.Answer) {}
func (p *peer) Jitter(limit raft.Duration) raft.Duration {
	if p.eager {
		return 0
	}
	return limit - 1
}

type peerLink struct{ *peer }

func (p peerLink) Send(to raft.ID, frame []byte) { p.cluster.send(p.now, uint32(to), frame) }

func (p *peer) start(c *cluster, self int, timing application.Timing) {
	p.cluster = c
	p.log.Open(c.flash(&p.now, &c.inbox[self]), &nor.Memory{
		Sectors: make([]nor.Sector, 16), Entries: make([]nor.Address, 256), Bytes: 16384, Configurations: 4,
		SnapshotBytes: application.StateBytes, Pieces: [2][]nor.Address{make([]nor.Address, 7), make([]nor.Address, 7)},
		Buffer: make([]byte, 256), UserDataBytes: embedded.HistoryBytes,
	})
	p.Init(
		&embedded.Settings{Keep: 16, Settings: raft.Settings{
			ElectionTimeout: timing.ElectionTimeout, Heartbeat: timing.Heartbeat, MaxMessageBytes: 256, MaxInflightBytes: 512,
			MaxUncommittedBytes: 1024, ChunkBytes: 256, Reserve: 28, LeaseReads: true, MaxClockErrorPPM: 500,
		}},
		&embedded.Dependencies{Clock: p, Store: &p.log, HistoryStore: &p.log, Flash: &p.log, Link: peerLink{p}, Transport: &p.Node, Machine: &p.machine, Client: p},
		&embedded.Memory{Frame: make([]byte, application.FrameBytes), State: make([]byte, application.StateBytes), Applied: make([]embedded.AppliedSlot, 1)})
	p.Start()
	configuration := raft.Configuration{Voters: 0b111}
	copy(configuration.Members[:], founders)
	p.AutoBootstrap(0, &raft.Identity{Cluster: 7, Self: founders[self]}, &configuration)
}

// start switches three new boards on, and waits until they have founded their cluster and
// the relays may be driven.
func (c *cluster) start(t *testing.T, timing application.Timing) {
	t.Helper()
	c.fakeBoard, c.random = &fakeBoard{t: t}, rand.New(rand.NewPCG(1, 2))
	log, _ := application.FlashLog(c.flash(&c.now, &c.inbox[0]))
	application.StartBank(&application.Board{
		Processor: c.fakeBoard, Serial: c.fakeBoard, Relays: c.fakeBoard, Network: cable{c}, Log: log,
		Identity: raft.Identity{Cluster: 7, Self: founders[0]}, Founders: founders, Timing: timing,
	})
	for i := range c.peers {
		c.peers[i].start(c, i+1, timing)
	}
	c.run(10_000 * millisecond)
}

// run lets time pass.
func (c *cluster) run(length raft.Instant) {
	for end := c.now + length; ; {
		first, at := 0, max(c.now, min(c.until, c.inbox[0].next()))
		for i := range c.peers {
			if next := max(c.peers[i].now, min(c.peers[i].until, c.inbox[i+1].next())); next < at {
				first, at = i+1, next
			}
		}
		switch {
		case at > end:
			c.now = max(c.now, end)
			return
		case first == 0:
			if c.now, c.until = at, 0; c.inbox[0].next() <= at {
				application.WakeFrames()
			}
			application.Turn()
		default:
			p := &c.peers[first-1]
			p.now = at
			if frame := c.inbox[first].take(at); frame != nil {
				p.Receive(frame)
			}
			p.until = p.Poll(p.now)
		}
	}
}

// say types at the application.
func (c *cluster) say(line string) {
	c.typed, c.until = append(c.typed, line+"\n"...), 0
	application.WakeShell()
}

func (c *cluster) terms() (terms [2]raft.Term) {
	for i := range c.peers {
		terms[i], _ = c.peers[i].Leads()
	}
	return terms
}
