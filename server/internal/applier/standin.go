package applier

import (
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/server/internal/pace"
)

// A standIn keeps the server going while the main goroutine is in a call of the state machine. A goroutine just for the
// machine would cost every command two handovers. This way only slow calls pay: after a short delay a second goroutine
// runs the main loop, without the parts that need the machine, until the main one has finished its turn.
//
// The loop's parts have one owner at a time. The main goroutine owns them, except while it is in a call. One slow turn:
//
//	main goroutine           stand-in
//	call: release the parts  .
//	|  Apply, 3 s            . after the delay, the timer wakes it
//	|                        takeTurn: acquire, send heartbeats, release
//	|                        takeTurn: acquire, take in replies, release
//	acquire the parts        . waits for the next event
//	answer the command       .
//	dismiss ---------------> ends its turns, and waits for the timer again
//
// In a quick turn the timer finds that no turn uses the machine any more, and the stand-in sleeps on.
type standIn struct {
	delay     time.Duration
	timer     *time.Timer // wakes the stand-in
	parts     partsLock
	dismissed chan struct{}

	// The owner of the parts may use these.
	allowed    bool       // The main goroutine is in a part of its turn that may be interrupted.
	working    bool       // The stand-in is taking a turn.
	steps      uint64     // The machine's calls and the chunks that it has read show its progress.
	callSeenAt time.Time  // when the stand-in first found the present call running, or zero
	turns      pace.Meter // of the main goroutine, if they have needed the stand-in

	phase atomic.Int32
	armed atomic.Bool // The timer runs. It is not reset for each call, which could wake a thread.
}

// The phases of the main goroutine's turn.
const (
	machineUnused = iota // It has not called the machine yet.
	machineUsed          // It has, and the timer may wake the stand-in.
	standingIn           // The stand-in has begun, and must be dismissed.
)

// A partsLock is the ownership of the loop's parts. The main goroutine has it from the start. It is a channel, because
// virtual time would stop for a goroutine that waits for a mutex.
type partsLock chan struct{}

func (l partsLock) acquire() { <-l }
func (l partsLock) release() { l <- struct{}{} }

func newStandIn(delay time.Duration) *standIn {
	s := &standIn{delay: delay, timer: time.NewTimer(delay), parts: make(partsLock, 1), dismissed: make(chan struct{})}
	s.timer.Stop()
	return s
}

// call makes a call of the machine, during which the stand-in may work. A recovery has a nil standIn, and just calls.
func (s *standIn) call(machine func()) {
	if s == nil || !s.allowed {
		machine()
		return
	}
	if s.working {
		panic("server: the state machine is used while it is not free")
	}
	s.steps++
	if s.phase.Load() == machineUnused {
		s.phase.Store(machineUsed)
		s.arm()
	}
	s.parts.release()
	machine()
	s.parts.acquire()
	s.callSeenAt = time.Time{}
}

// arm starts the timer, unless it runs.
func (s *standIn) arm() {
	if !s.armed.Swap(true) {
		s.timer.Reset(s.delay)
	}
}

// withParts lets a third goroutine use the parts during a call: the one that reads a snapshot for the machine.
func (s *standIn) withParts(use func()) {
	if s == nil || !s.allowed {
		use()
		return
	}
	s.parts.acquire()
	s.steps++
	use()
	s.parts.release()
}

// hasWorked reports whether the stand-in has begun in this turn.
func (s *standIn) hasWorked() bool { return s.phase.Load() == standingIn }

// dismiss returns when the main goroutine is alone again, and reports whether the stand-in had begun.
func (s *standIn) dismiss() bool {
	if s.phase.Swap(machineUnused) != standingIn {
		return false
	}
	s.parts.release() // The stand-in may be waiting for the parts, and then takes one last turn.
	s.dismissed <- struct{}{}
	s.parts.acquire()
	s.turns.End(time.Now())
	s.callSeenAt = time.Time{}
	return true
}

// takeTurn takes one turn of the loop in place of the main goroutine.
func (s *standIn) takeTurn(turn func()) {
	s.parts.acquire()
	s.working = true
	s.turns.Begin(time.Now())
	if s.callSeenAt.IsZero() {
		s.callSeenAt = time.Now()
	}
	turn()
	s.working = false
	s.parts.release()
}

// run is the stand-in's goroutine. It takes turns whenever it is needed, until a channel is closed.
func (s *standIn) run(ended <-chan struct{}, takeTurns Turns) {
	defer s.timer.Stop()
	for {
		select {
		case <-ended:
			return
		case <-s.timer.C:
		}
		s.armed.Store(false)
		isNeeded := s.phase.CompareAndSwap(machineUsed, standingIn)
		if !isNeeded {
			continue
		}
		wasDismissed := takeTurns(s.dismissed, s.takeTurn)
		if !wasDismissed {
			<-s.dismissed // The loop has ended. Nobody takes a turn until the machine returns.
		}
	}
}
