package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/flash"
	"github.com/driftless-raft/driftless/statemachine/register"
	"github.com/driftless-raft/driftless/statemachine/session"
	"github.com/driftless-raft/driftless/storage/nor"
)

const millisecond = 1_000_000

// A board is one in virtual time, without a network.
type board struct {
	now, until raft.Instant
	sleeps     int
	typed      []byte
	said       strings.Builder
}

func (b *board) Now() raft.Instant        { return b.now }
func (*board) Mask()                      {}
func (*board) Unmask()                    {}
func (*board) Refresh()                   {}
func (b *board) Wait(until raft.Instant)  { b.sleeps, b.until = b.sleeps+1, until }
func (b *board) Write(text []byte)        { b.said.Write(text) }
func (*board) Drive(uint16, raft.Instant) {}
func (*board) Driven() uint16             { return 0 }

func (b *board) Read() (byte, bool) {
	if len(b.typed) == 0 {
		return 0, false
	}
	next := b.typed[0]
	b.typed = b.typed[1:]
	return next, true
}

type cable struct{}

func (cable) Start(uint32)        {}
func (cable) Send(uint32, []byte) {}
func (cable) Receive() []byte     { return nil }

// pass lets time pass.
func (b *board) pass(length raft.Instant) {
	for end := b.now + length; ; b.now = min(b.until, end) {
		for before := b.sleeps; b.sleeps == before; {
			application.Turn()
		}
		if b.now == end {
			return
		}
	}
}

// types types a line and returns what is said.
func (b *board) types(line string) string {
	b.said.Reset()
	b.typed = []byte(line + "\n")
	application.WakeShell()
	b.pass(1500 * millisecond)
	fmt.Fprintf(os.Stderr, "> %s\n%s", line, b.said.String())
	return strings.TrimSuffix(b.said.String(), "\n")
}

// quiet is a flash of which nothing goes wrong by chance.
type quiet struct{}

func (quiet) Draw(uint64) uint64 { return 0 }

// writeBoard has a board found a cluster of its own, and fill its flash with a snapshot and entries.
func writeBoard(out string) {
	device := flash.New(flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4}, quiet{})
	b := &board{}
	power := func() {
		log, refusal := application.FlashLog(device)
		if refusal.Reason != nor.Opened {
			panic(refusal.Reason.String())
		}
		application.Start(&application.Board{Processor: b, Serial: b, Network: cable{}, Relays: b, Log: log})
		b.pass(3000 * millisecond)
	}
	power()
	b.types("bootstrap 7 1/b 1/b")
	b.pass(2000 * millisecond)
	for i := range 100 {
		b.types(fmt.Sprintf("set limit %d", i))
	}
	var into [64]byte
	opened := b.types(fmt.Sprintf("propose %x", into[:session.PutOpen(into[:])]))
	var id uint64
	_, err := fmt.Sscanf(opened, "done 01%02x", &id)
	check(err)
	b.types("set mode snapshot")
	b.types("switch 3 on")
	b.types("compact")
	add := into[:session.PutCommand(into[:], id, 1, register.PutAdd(into[session.HeaderBytes:], 2, 5))]
	again := fmt.Sprintf("propose %x", add)
	exchange := []string{again, b.types(again)}
	b.types("set mode log")
	b.types("set gone 1")
	b.types("remove gone")
	b.types("change 1/b +2/c")
	power()
	for _, question := range []string{"get limit", "get mode", "get gone", "relays", again} {
		exchange = append(exchange, question, b.types(question))
	}

	image := make([]byte, device.Size())
	_, err = device.ReadAt(image, 0)
	check(err)
	check(os.WriteFile(out+"/board.img", image, 0o644))
	log, refusal := application.FlashLog(device)
	if refusal.Reason != nor.Opened {
		panic(refusal.Reason.String())
	}
	save(out+"/board.json", struct {
		Said []string // lines that were typed, each followed by what the board said
		Log  released.Log
	}{exchange, released.ReadLog(log)})
}
