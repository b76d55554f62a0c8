package applier

import (
	"sync"
	"time"

	"github.com/driftless-raft/driftless/server/internal/pace"
)

// Turns is the server's main loop. It waits for events, passes a function that takes one turn to withParts, and
// repeats. Two goroutines may be in it at once, so it must use the parts only inside that function. It returns true
// when it has received from end, and false if the server must end. standin.go has a timeline.
type Turns func(end <-chan struct{}, withParts func(turn func())) bool

// Run runs the main loop until end is closed or the server must end. The caller's goroutine becomes the main goroutine.
// While that goroutine is in a slow call of the state machine, the stand-in runs the loop in a second goroutine, which
// has ended when Run returns.
func (a *Applier) Run(end <-chan struct{}, turns Turns) {
	ended := make(chan struct{})
	var second sync.WaitGroup
	second.Go(func() { a.standIn.run(ended, turns) })
	turns(end, func(turn func()) { turn() }) // The main goroutine owns the parts already.
	close(ended)
	second.Wait()
}

// Interruptibly runs work, which is the phase of a turn that may use the state machine. The stand-in may take turns
// during any call of the state machine in work, and has been dismissed when Interruptibly returns. In a turn of the
// stand-in, Interruptibly simply runs work.
func (a *Applier) Interruptibly(work func()) {
	if !a.IsFree() {
		work()
		return
	}
	a.standIn.allowed = true
	work()
	a.dismissStandIn()
	a.standIn.allowed = false
}

// dismissStandIn ends the stand-in's turns. If the stand-in had begun, another turn of the main goroutine follows, for
// the work that the stand-in had to leave because it needs the state machine.
func (a *Applier) dismissStandIn() {
	if a.standIn.dismiss() {
		a.settings.Wake()
	}
}

// FlushLog blocks, within a turn of the main goroutine, until the whole log is durable, and returns the log's failure
// if it has one. It first dismisses the stand-in, which would otherwise take the disk's results that the flush waits
// for.
func (a *Applier) FlushLog() error {
	a.dismissStandIn()
	a.settings.Flush()
	return a.log.Cause()
}

// IsFree reports whether the state machine may be used in this turn. It is false in the stand-in's turns, during which
// the main goroutine is using the state machine.
func (a *Applier) IsFree() bool { return !a.standIn.working }

// WhenFree queues work that needs the state machine. The next [Applier.DoWaitingWork] that finds the state machine free
// runs the work.
func (a *Applier) WhenFree(work func()) { a.waiting = append(a.waiting, work) }

// DoWaitingWork runs the work that [Applier.WhenFree] has queued, in order, if the state machine is free.
func (a *Applier) DoWaitingWork() {
	if !a.IsFree() {
		return
	}
	waiting := a.waiting
	a.waiting = nil
	for _, work := range waiting {
		work()
	}
}

// IsSlow reports whether the main goroutine's present turn has needed the stand-in.
func (a *Applier) IsSlow() bool { return a.standIn.hasWorked() }

// HasHadItsTurn reports whether the commands or the reads, which have used the state machine since the given time, must
// now let the other kind have it. That is so if the turn is slow, and they have had both a heartbeat interval and as
// long as the database's last commit took.
func (a *Applier) HasHadItsTurn(since time.Time) bool {
	return a.IsSlow() && time.Since(since) >= max(a.settings.Heartbeat, a.database.took)
}

// SlowTurns returns the meter that measures the main goroutine's turns that have needed the stand-in.
func (a *Applier) SlowTurns() *pace.Meter { return &a.standIn.turns }

// Steps returns a count that shows the state machine's progress. It rises with each call that the stand-in could
// interrupt, and with each chunk of a snapshot that is read during such a call.
func (a *Applier) Steps() uint64 { return a.standIn.steps }

// CallTime returns how long the state machine has been in its present call, counted from when the stand-in first
// noticed that call. It returns 0 if the stand-in has noticed none.
func (a *Applier) CallTime(now time.Time) time.Duration {
	if a.standIn.callSeenAt.IsZero() {
		return 0
	}
	return now.Sub(a.standIn.callSeenAt)
}
