package server

import (
	"sync/atomic"
	"time"
)

// A standIn keeps the server going while the main goroutine is in a call of the state machine. A goroutine just for the
// machine would cost every command two handovers. This way only slow calls pay: after a short delay a second goroutine
// runs the main loop, without the parts that need the machine, until the main one has finished its turn.
//
// # Invariants
//
//   - Only the main goroutine calls the machine, a read's function, or a program's function for [Calls].
//   - One goroutine at a time works on the loop's parts. The main one lets go of them only between release and acquire.
//     Whatever it has read from the core or the log before may have changed afterwards.
//   - From the first release of a turn until dismiss, the main goroutine takes no event and no result of the disk.
type standIn struct {
	delay     time.Duration
	timer     *time.Timer   // wakes the stand-in
	token     chan struct{} // full while no goroutine works on the parts
	dismissed chan struct{}

	allowed bool   // the main goroutine is in a part of its turn that may be interrupted
	calls   uint64 // of release, while allowed
	phase   atomic.Int32
	armed   atomic.Bool // the timer runs. It is not reset for each call, which could wake a thread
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

// release is called before a call of the machine, and acquire after it. Both do nothing for a nil standIn.
func (s *standIn) release() {
	if s == nil || !s.allowed {
		return
	}
	if s.calls++; s.phase.Load() == machineUnused {
		s.phase.Store(machineUsed)
		if !s.armed.Swap(true) {
			s.timer.Reset(s.delay)
		}
	}
	s.token <- struct{}{}
}

func (s *standIn) acquire() {
	if s != nil && s.allowed {
		<-s.token
	}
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
	return true
}

// run calls a function whenever the stand-in is needed, until a channel is closed. The function returns when it has
// received from dismissed.
func (s *standIn) run(ended <-chan struct{}, work func()) {
	defer s.timer.Stop()
	for {
		select {
		case <-ended:
			return
		case <-s.timer.C:
		}
		if s.armed.Store(false); s.phase.CompareAndSwap(machineUsed, standingIn) {
			work()
		}
	}
}
