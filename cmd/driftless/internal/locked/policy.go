package locked

import (
	"math"
	"syscall"
	"time"
)

// An instant is a reading of [now], which is the same clock for the holder and the supervisor.
type instant = time.Duration

const never instant = math.MaxInt64

const (
	// lingerMax is how long processes may outlive the first one undisturbed, so that a tee writes its last lines.
	lingerMax = time.Second
	// SIGKILL is repeated, because a process may fork while it is searched for. The pause grows in case one can't die.
	shortestKillPause, killPauseMax = 5 * time.Millisecond, time.Second
)

// An update is what the holder reports to the job's supervision: a renewal, a loss or a signal.
type update struct {
	TrustedUntil instant
	Lost         bool
	Signal       syscall.Signal
	SentToGroup  bool // the signal went to the caller's whole process group, as Ctrl-C does
}

// An audience is a part of the job.
type audience int

const (
	firstProcess audience = iota
	allProcesses
	otherGroups // all processes outside of the caller's process group
)

// A delivery is a signal to be sent. The zero value sends none.
type delivery struct {
	signal syscall.Signal
	to     audience
}

// A policy decides which processes of a job get which signal, and when. It does no I/O and reads no clock.
//
// In fifths of the time to live after the last successful renewal was sent:
//
//	0 renewed      3 SIGTERM      4 SIGKILL      5 another can have the lock
type policy struct {
	grace                             time.Duration
	trustedUntil, terminateAt, killAt instant

	hasFirstEnded bool
	wasTerminated bool // a SIGTERM has been passed on
	isLost        bool
}

func newPolicy(grace time.Duration, trustedUntil instant) *policy {
	return &policy{grace: grace, trustedUntil: trustedUntil, terminateAt: never, killAt: never}
}

// apply takes in an update, and returns the signal to pass on.
func (p *policy) apply(u update, now instant) delivery {
	switch {
	case u.Lost:
		p.lose(now)
	case u.Signal == 0:
		p.trustedUntil = u.TrustedUntil
	case u.Signal == syscall.SIGTERM:
		p.wasTerminated = true
		if u.SentToGroup {
			return delivery{u.Signal, otherGroups}
		}
		return delivery{u.Signal, allProcesses}
	case u.SentToGroup: // Many programs take a second Ctrl-C as the order to skip their cleanup.
	case u.Signal == syscall.SIGINT, u.Signal == syscall.SIGQUIT:
		return delivery{u.Signal, allProcesses}
	case !p.hasFirstEnded: // A signal that reloads a server would kill its workers.
		return delivery{u.Signal, firstProcess}
	}
	return delivery{}
}

// lose counts the grace from the end of the trust at the latest, since a pause does not postpone the key's expiry.
func (p *policy) lose(now instant) {
	p.isLost = true
	p.stopAt(min(now, p.trustedUntil))
}

// firstEnded limits the time of the remaining processes.
func (p *policy) firstEnded(now instant) {
	p.hasFirstEnded = true
	if p.wasTerminated { // Another SIGTERM would hit the commands that they clean up with.
		p.killAt = min(p.killAt, now+p.grace)
		return
	}
	p.stopAt(now + min(p.grace, lingerMax))
}

// stopAt schedules the job's end. It never postpones that, and does not repeat the SIGTERM of a grace that has begun.
func (p *policy) stopAt(at instant) {
	if isInGrace := p.killAt != never && p.terminateAt == never; !isInGrace {
		p.terminateAt = min(p.terminateAt, at)
	}
	p.killAt = min(p.killAt, at+p.grace)
}

// due returns the signal that is due, and when to ask again.
func (p *policy) due(now instant) (d delivery, next instant) {
	if now >= p.trustedUntil {
		p.lose(now)
	}
	if now >= p.killAt {
		return delivery{syscall.SIGKILL, allProcesses}, now + min(max((now-p.killAt)/8, shortestKillPause), killPauseMax)
	}
	if now >= p.terminateAt {
		d, p.terminateAt = delivery{syscall.SIGTERM, allProcesses}, never
	}
	if p.isLost {
		return d, p.killAt
	}
	return d, min(p.trustedUntil, p.terminateAt, p.killAt)
}
