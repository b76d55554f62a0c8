//go:build !tinygo

package board

import (
	"time"

	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/raft"
)

// What a test sets and observes.
var (
	Pressed     bool
	Temperature int32
	LED         bool
)

var (
	now, until, releaseAt raft.Instant
	relays                uint16
	typed                 []byte
)

// Run starts a program, and returns once its board leads.
func Run(p *application.Program) {
	self := raft.Member{ID: 1, Incarnation: 1}
	application.StartProgram(&application.Board{
		Processor: host{}, Serial: host{}, Network: host{}, Relays: host{}, Log: application.RAMLog(),
		Identity: raft.Identity{Cluster: 1, Self: self}, Founders: []raft.Member{self},
	}, p)
	Pass(3 * time.Second)
}

// Pass lets time pass.
func Pass(d time.Duration) {
	for end := now + raft.Instant(d); now < end; now = max(now, min(until, end)) {
		until = 0
		application.Turn()
	}
}

// Type types a line at the shell.
func Type(line string) {
	typed = append(typed, line+"\n"...)
	application.WakeShell()
}

// Relays returns the relays that are driven.
func Relays() uint16 { return host{}.Driven() }

// SetLED switches the LED.
func SetLED(on bool) { LED = on }

// Button reports whether the button is down.
func Button() bool { return Pressed }

// Millicelsius returns the temperature.
func Millicelsius() int32 { return Temperature }

// host implements the parts of an [application.Board].
type host struct{}

// Now implements [application.Processor].
func (host) Now() raft.Instant { return now }

// Wait implements [application.Processor].
func (host) Wait(deadline raft.Instant) { until = deadline }

// Mask implements [application.Processor].
func (host) Mask() {}

// Unmask implements [application.Processor].
func (host) Unmask() {}

// Refresh implements [application.Processor].
func (host) Refresh() {}

// Write implements [application.Serial].
func (host) Write([]byte) {}

// Start implements [application.Network].
func (host) Start(uint32) {}

// Receive implements [application.Network].
func (host) Receive() []byte { return nil }

// Send implements [application.Network].
func (host) Send(uint32, []byte) {}

// Drive implements [application.Relays].
func (host) Drive(on uint16, to raft.Instant) { relays, releaseAt = on, to }

// Driven implements [application.Relays].
func (host) Driven() uint16 {
	if now >= releaseAt {
		return 0
	}
	return relays
}

// Read implements [application.Serial].
func (host) Read() (b byte, ok bool) {
	ok = len(typed) > 0
	if ok {
		b, typed = typed[0], typed[1:]
	}
	return b, ok
}
