package applier

import (
	"sync"
	"time"

	"github.com/driftless-raft/driftless/server/internal/pace"
)

// Turns is the main loop. It waits for events, and passes a turn for them to withParts, again and again. It returns true
// when it has received from a channel, and false if the server must end. standin.go has a timeline.
type Turns func(end <-chan struct{}, withParts func(turn func())) bool

// Run takes turns until a channel is closed or the server must end: in the caller's goroutine and, while that is in a
// slow call of the machine, in a second one.
func (a *Applier) Run(end <-chan struct{}, turns Turns) {
	ended := make(chan struct{})
	var second sync.WaitGroup
	second.Go(func() { a.standIn.run(ended, turns) })
	turns(end, func(turn func()) { turn() }) // The main goroutine owns the parts already.
	close(ended)
	second.Wait()
}

// Interruptibly does the part of a turn that may use the machine. The stand-in may take turns meanwhile.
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

// dismissStandIn has another turn follow, for the work that the stand-in has left.
func (a *Applier) dismissStandIn() {
	if a.standIn.dismiss() {
		a.settings.Wake()
	}
}

// FlushLog makes the whole log durable within a turn. The stand-in would take the disk's results away.
func (a *Applier) FlushLog() error {
	a.dismissStandIn()
	a.settings.Flush()
	return a.log.Cause()
}

// IsFree reports whether the machine may be used in this turn. It may not in one of the stand-in.
func (a *Applier) IsFree() bool { return !a.standIn.working }

// WhenFree puts work aside that needs the machine, until [Applier.DoWaitingWork] finds that free.
func (a *Applier) WhenFree(work func()) { a.waiting = append(a.waiting, work) }

// DoWaitingWork does what was put aside.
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

// HasHadItsTurn reports whether commands or reads have kept the machine for so long that the others are next.
func (a *Applier) HasHadItsTurn(since time.Time) bool {
	return a.IsSlow() && time.Since(since) >= max(a.settings.Heartbeat, a.database.took)
}

// SlowTurns measures the turns that have needed the stand-in.
func (a *Applier) SlowTurns() *pace.Meter { return &a.standIn.turns }

// Steps counts the calls of the machine, and the chunks of snapshots that it has read.
func (a *Applier) Steps() uint64 { return a.standIn.steps }

// CallTime returns for how long the machine has been in its present call.
func (a *Applier) CallTime(now time.Time) time.Duration {
	if a.standIn.callSeenAt.IsZero() {
		return 0
	}
	return now.Sub(a.standIn.callSeenAt)
}
