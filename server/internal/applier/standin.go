package applier

import (
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/server/internal/pace"
)

// A standIn keeps the server going while the main goroutine is in a call of the state machine. A goroutine just for the
// state machine would cost every command two handovers. With a stand-in it is mostly slow calls that pay: after a short
// delay a second goroutine runs the main loop, and skips whatever needs the state machine, until the main goroutine has
// finished its turn.
//
// The loop's parts have one owner at a time. The main goroutine owns them, except while it is in a call. This is one
// slow turn:
//
//	main goroutine           stand-in
//	call: release the parts  .
//	|  Apply, 3 s            . after the delay, the timer wakes it
//	|                        takeTurn: acquire, send heartbeats, release
//	|                        takeTurn: acquire, receive replies, release
//	acquire the parts        . waits for the next event
//	respond to the command   .
//	dismiss ---------------> ends its turns, and waits for the timer again
//
// After a quick turn, the stand-in wakes to find that no turn is using the state machine any more, and goes back to
// sleep. If a later turn is using it by then, the stand-in begins early.
type standIn struct {
	delay     time.Duration
	timer     *time.Timer // The timer wakes the stand-in after the delay.
	parts     partsLock
	dismissed chan struct{}

	// Only the present owner of the parts may use the fields in this group.
	allowed    bool       // The main goroutine is within Interruptibly.
	working    bool       // The stand-in is taking a turn.
	steps      uint64     // This count of calls and snapshot chunks shows the state machine's progress.
	callSeenAt time.Time  // The stand-in first found the present call running at this time. It is zero otherwise.
	turns      pace.Meter // The meter measures the main goroutine's turns that have needed the stand-in.

	phase atomic.Int32
	// armed is set while the timer runs. The timer is not reset for each call, because a reset could wake a thread.
	armed atomic.Bool
}

// These are the phases of the main goroutine's turn. The main goroutine enters the first two, and the stand-in the
// third.
const (
	machineUnused = iota // The turn has not called the state machine yet.
	machineUsed          // The turn has called the state machine, so the stand-in begins if its timer fires.
	standingIn           // The stand-in has begun, and must be dismissed.
)

// A partsLock is the ownership of the loop's parts. The main goroutine holds it from the start. It is a channel,
// because the virtual time of tests would stand still while a goroutine waits for a mutex.
type partsLock chan struct{}

func (l partsLock) acquire() { <-l }
func (l partsLock) release() { l <- struct{}{} }

func newStandIn(delay time.Duration) *standIn {
	s := &standIn{delay: delay, timer: time.NewTimer(delay), parts: make(partsLock, 1), dismissed: make(chan struct{})}
	s.timer.Stop()
	return s
}

// call runs a function that calls the state machine, and releases the parts meanwhile so that the stand-in can work. It
// simply runs the function outside [Applier.Interruptibly], and in a recovery, whose standIn is nil.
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

// arm starts the timer, unless the timer is running already.
func (s *standIn) arm() {
	if !s.armed.Swap(true) {
		s.timer.Reset(s.delay)
	}
}

// withParts lets a third goroutine use the parts during a call. That goroutine reads a snapshot from the log while the
// state machine loads it.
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

// dismiss waits until the stand-in has ended its turns, and reports whether the stand-in had begun any.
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

// run is the stand-in's goroutine. It takes turns whenever the main goroutine is slow, until ended is closed.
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
			<-s.dismissed // The loop has ended. Nobody takes a turn until the state machine returns.
		}
	}
}
