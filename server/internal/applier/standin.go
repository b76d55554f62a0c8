package applier

import (
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/server/internal/pace"
)

// A standIn keeps the server going while the main goroutine is in a call of the state machine. A goroutine just for the
// machine would cost every command two handovers. This way only slow calls pay: after a short delay a second goroutine
// runs the main loop, without the parts that need the machine, until the main one has finished its turn.
type standIn struct {
	delay     time.Duration
	timer     *time.Timer   // wakes the stand-in
	token     chan struct{} // full while no goroutine works on the parts
	dismissed chan struct{}

	allowed    bool       // the main goroutine is in a part of its turn that may be interrupted
	working    bool       // the stand-in takes a turn
	steps      uint64     // calls of the machine, and chunks that it has read
	callSeenAt time.Time  // when the stand-in first found the present call running, or zero
	turns      pace.Meter // of the main goroutine, if they have needed the stand-in
	phase      atomic.Int32
	armed      atomic.Bool // the timer runs. It is not reset for each call, which could wake a thread
}

// The phases of the main goroutine's turn.
const (
	machineUnused = iota
	machineUsed
	standingIn
)

func newStandIn(delay time.Duration) *standIn {
	s := &standIn{delay: delay, timer: time.NewTimer(delay), token: make(chan struct{}, 1), dismissed: make(chan struct{})}
	s.timer.Stop()
	return s
}

// call makes a call of the machine, during which the stand-in may work. It works for a nil standIn, too.
func (s *standIn) call(machine func()) {
	if s == nil || !s.allowed {
		machine()
		return
	}
	if s.working {
		panic("server: the state machine is used while it is not free")
	}
	if s.steps++; s.phase.Load() == machineUnused {
		s.phase.Store(machineUsed)
		if !s.armed.Swap(true) {
			s.timer.Reset(s.delay)
		}
	}
	s.token <- struct{}{}
	machine()
	<-s.token
	s.callSeenAt = time.Time{}
}

// withParts lets a goroutine that serves a call of the machine use the loop's parts.
func (s *standIn) withParts(use func()) {
	if s == nil || !s.allowed {
		use()
		return
	}
	<-s.token
	s.steps++
	use()
	s.token <- struct{}{}
}

// hasWorked reports whether the stand-in has begun in this turn.
func (s *standIn) hasWorked() bool { return s.phase.Load() == standingIn }

// dismiss returns when the main goroutine is alone again, and reports whether it was not.
func (s *standIn) dismiss() bool {
	if s.phase.Swap(machineUnused) != standingIn {
		return false
	}
	s.token <- struct{}{}
	s.dismissed <- struct{}{}
	<-s.token
	s.turns.End(time.Now())
	s.callSeenAt = time.Time{}
	return true
}

// takeTurn takes one in place of the main goroutine.
func (s *standIn) takeTurn(turn func()) {
	<-s.token
	s.working = true
	if s.turns.Begin(time.Now()); s.callSeenAt.IsZero() {
		s.callSeenAt = time.Now()
	}
	turn()
	s.working = false
	s.token <- struct{}{}
}

// run takes turns whenever the stand-in is needed, until a channel is closed.
func (s *standIn) run(ended <-chan struct{}, turns Turns) {
	defer s.timer.Stop()
	for {
		select {
		case <-ended:
			return
		case <-s.timer.C:
		}
		if s.armed.Store(false); s.phase.CompareAndSwap(machineUsed, standingIn) && !turns(s.dismissed, s.takeTurn) {
			<-s.dismissed // The server must end, and is silent until the machine returns.
		}
	}
}
