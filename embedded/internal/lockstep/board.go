package lockstep

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unsafe"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// A Board is a [Server] that runs embedded/internal/lockstep/board behind a serial
// line. A crash terminates its emulator. A log in flash survives that. For a
// log in RAM the host acts as a battery: it reads the store before the crash
// and restores it at the next start.
type Board struct {
	cluster *Cluster
	number  int
	seed    uint64
	starts  uint64 // how often it was started

	options *Options
	power   chan startResult // the next emulator, if it starts while the board is down
	line    Line             // nil while the board is down

	writer   packet.Writer
	listener packet.Listener
	outgoing outbox // encoded events, not yet sent
	queued   bool   // an event was queued since the last Wake

	failure error // the first error

	stored        []uint64 // the store's metadata while the board is down
	kept          [][]byte // its entries and snapshot
	deadline      raft.Instant
	status        embedded.Status
	configuration raft.Configuration
	applied       []contract.Applied // every entry since it has started or loaded a snapshot
	from          uint64             // the index before the first of them
	refused       raft.Code
	gotDeadline   bool   // the reply included a Deadline effect
	badFrames     uint64 // oversized messages and undecodable frames

	journal  *trace.Journal
	recorded bytes.Buffer
}

// startResult is the result of starting an emulator.
type startResult struct {
	line Line
	err  error
}

// Options say how boards are run.
type Options struct {
	// SwitchOn starts another emulator with the program.
	SwitchOn func() (Line, error)
	// Erase erases the flash of a board whose log is there; nil if it is in RAM.
	Erase func() error
	// Journal, if not nil, receives a copy of the board's journal.
	Journal io.Writer
	// Measured, if not nil, receives the instruction count of each step of the
	// core, with the kinds of input and message. The count is valid only if
	// the board has a clock and the emulator derives time from instructions.
	Measured func(input raft.InputKind, message raft.MessageKind, instructions uint64)
}

// NewBoard makes a server of a board that has no power yet.
func NewBoard(c *Cluster, number int, seed uint64, o *Options) *Board {
	b := &Board{cluster: c, number: number, seed: seed, deadline: embedded.Never, options: o}
	recorded := io.Writer(&b.recorded)
	if o.Journal != nil {
		recorded = io.MultiWriter(recorded, o.Journal)
	}
	b.journal = trace.NewJournal(recorded, "embedded/internal/lockstep")
	b.prepare()
	return b
}

// prepare starts the next emulator in the background. It cannot do so for a
// board with a flash, because QEMU reads the image at startup.
func (b *Board) prepare() {
	if b.options.Erase == nil {
		b.switchOn()
	}
}

func (b *Board) switchOn() {
	power := make(chan startResult, 1)
	b.power = power
	go func() {
		line, err := b.options.SwitchOn()
		power <- startResult{line, err}
	}()
}

// Start implements [Server].
func (b *Board) Start(self *raft.Identity, founding *raft.Configuration) error {
	if b.starts == 0 {
		if err := b.Wipe(); err != nil {
			return err
		}
	}
	if b.failure = b.awaitGreeting(); b.failure != nil {
		return b.failure
	}
	b.event(packet.Format)
	b.writeNumber(b.seed + b.starts<<32)
	b.starts++
	if b.options.Measured != nil {
		b.writeNumber(1)
	} else {
		b.writeNumber(0)
	}
	b.applied, b.from = nil, 0
	if err := b.restore(); err != nil {
		return err
	}
	if founding != nil {
		b.event(packet.Bootstrap)
		b.identity(self)
		b.writer.Configuration(&b.outgoing, founding)
	} else {
		b.event(packet.Start)
		b.identity(self)
	}
	b.stored, b.kept = nil, nil
	return b.Wake()
}

func (b *Board) identity(i *raft.Identity) {
	b.writeNumber(i.Cluster)
	b.writer.Member(&b.outgoing, i.Self)
}

// awaitGreeting waits for the program's greeting and checks that it runs the same
// core.
func (b *Board) awaitGreeting() error {
	if b.power == nil {
		b.switchOn()
	}
	p := <-b.power
	b.power = nil
	if p.err != nil {
		return p.err
	}
	b.line = p.line
	b.writer, b.listener, b.outgoing, b.queued = packet.Writer{}, packet.Listener{Buffer: make([]byte, maxReplyBytes)}, outbox{}, false
	r, err := b.listen()
	if err != nil {
		return err
	}
	if packet.Effect(r.Number()) != packet.Greeting {
		return errCorrupt
	}
	if core, size := string(r.Bytes()), r.Number(); core != raft.Fingerprint || size != uint64(unsafe.Sizeof(raft.Node{})) {
		return fmt.Errorf("it runs core %s with nodes of %d bytes, and here is core %s with nodes of %d: build with -tags driftless_board", core, size, raft.Fingerprint, unsafe.Sizeof(raft.Node{}))
	}
	return nil
}

// restore sends the saved contents back to a store in RAM.
func (b *Board) restore() error {
	if b.stored == nil {
		return nil
	}
	b.event(packet.Restore)
	for _, number := range b.stored {
		b.writeNumber(number)
	}
	for _, part := range b.kept {
		if err := b.Wake(); err != nil { // the board buffers one part at a time
			return err
		}
		b.event(packet.Keep)
		b.writer.Bytes(&b.outgoing, part)
	}
	return nil
}

// Crash implements [Server].
func (b *Board) Crash() error {
	b.event(packet.Save)
	if err := b.Wake(); err != nil {
		return err
	}
	err := b.line.Close()
	b.line, b.deadline = nil, embedded.Never
	b.prepare()
	return err
}

// Wipe implements [Server].
func (b *Board) Wipe() error {
	b.stored, b.kept = nil, nil
	if b.options.Erase != nil {
		return b.options.Erase()
	}
	return nil
}

// Deadline implements [Server].
func (b *Board) Deadline() raft.Instant { return b.deadline }

// Close implements [Server]. It checks that the core behaves the same on the
// host as it did on the board.
func (b *Board) Close() error {
	if b.power != nil {
		next := <-b.power
		if next.err == nil {
			next.err = next.line.Close()
		}
		return errors.Join(next.err, b.replayOnHost())
	}
	if b.line == nil {
		return b.replayOnHost()
	}
	b.event(packet.Save)
	return errors.Join(b.Wake(), b.line.Close(), b.replayOnHost())
}

// replayOnHost feeds the board's recorded inputs to the core on the host. At the end
// of each run both nodes must be in the same state.
func (b *Board) replayOnHost() error {
	if err := b.journal.Close(); err != nil {
		return err
	}
	replayed, err := trace.ReplayJournal(&b.recorded, nil)
	if err != nil {
		return fmt.Errorf("the journal: %w", err)
	}
	switch {
	case replayed.Inputs == 0:
		return errors.New("the journal has no inputs")
	case replayed.Unlike > 0:
		return errors.New("the board's node ends in another state than the host's")
	case b.badFrames > 0:
		return fmt.Errorf("%d oversized messages or undecodable frames", b.badFrames)
	}
	return nil
}
