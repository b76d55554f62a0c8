package locked

import (
	"math"
	"slices"
	"syscall"
	"time"
)

// An instant is a reading of [now], which is the same clock for the holder and the supervisor.
type instant = time.Duration

const never instant = math.MaxInt64

const (
	// lingerMax is how long other processes may keep running after the first process has exited, so that a tee can
	// write its last lines.
	lingerMax = time.Second
	// SIGKILL is repeated, because a process may fork during the search for the job's processes. The pause grows, in
	// case a process can't be killed.
	shortestKillPause, killPauseMax = 5 * time.Millisecond, time.Second
	// dyingMax is how long a process may survive the first SIGKILL before it counts as impossible to stop.
	dyingMax = time.Second
)

// An update tells the code that supervises a job about a renewal of the lock, the loss of the lock, or a signal.
type update struct {
	TrustedUntil instant
	Lost         bool
	Signal       syscall.Signal
	Witness      testimony
	IsHangUp     bool
	AtSupervisor bool // the supervisor has received the signal, and not the holder
}

// A policy decides which processes of a job get which signal, and when. It does no I/O and reads no clock.
//
// In fifths of the time to live after the last successful renewal was sent:
//
//	0 renewed      3 SIGTERM      4 SIGKILL      5 another can have the lock
type policy struct {
	grace                             time.Duration
	atTerminal, keepsDaemons          bool
	trustedUntil, terminateAt, killAt instant
	firstKilledAt                     instant

	unreported     []supervisorSignal // signals that the holder has not reported yet, oldest first
	wasTerminated  bool               // the job has had a SIGTERM from outside
	wasInterrupted bool               // a signal has ended the first process, or has asked the job to end
	hasFirstEnded  bool
	isStuck        bool // the remaining processes have survived SIGKILL
	isLost         bool
	givesUpBy      syscall.Signal // ends the wait for processes that can't be stopped
}

// A supervisorSignal is a signal that the supervisor has received, and that the holder may still report.
type supervisorSignal struct {
	signal   syscall.Signal
	passOnAt instant
}

func newPolicy(j job) *policy {
	return &policy{
		grace: j.Grace, atTerminal: j.AtTerminal, keepsDaemons: j.KeepsDaemons, trustedUntil: j.TrustedUntil,
		terminateAt: never, killAt: never, firstKilledAt: never,
	}
}

// apply takes in an update, and returns the signal to pass on.
func (p *policy) apply(u update, now instant) delivery {
	isSame := func(s supervisorSignal) bool { return s.signal == u.Signal }
	switch {
	case u.Lost:
		p.lose(now)
	case u.Signal == 0:
		p.trustedUntil = u.TrustedUntil
	case u.AtSupervisor:
		p.unreported = append(p.unreported, supervisorSignal{u.Signal, now + reportPatience})
	default:
		a := arrival{signal: u.Signal, witness: u.Witness, isHangUp: u.IsHangUp}
		a.hitSupervisor = slices.ContainsFunc(p.unreported, isSame)
		p.unreported = slices.DeleteFunc(p.unreported, isSame)
		return p.receive(a, now)
	}
	return delivery{}
}

// receive takes in a signal from outside.
func (p *policy) receive(a arrival, now instant) delivery {
	a.atTerminal = p.atTerminal
	if p.isStuck && (!a.isReload() || a.signal == syscall.SIGHUP) {
		p.givesUpBy = a.signal
	}
	p.wasInterrupted = p.wasInterrupted || !a.isReload()
	p.wasTerminated = p.wasTerminated || a.signal == syscall.SIGTERM
	switch {
	case !p.hasFirstEnded:
	case a.isReload():
		return delivery{}
	case a.signal == syscall.SIGTERM:
		p.beginGrace(now)
	}
	return a.delivery()
}

// hasEndedNormally reports whether the first process has exited by itself under the lock, with any exit code.
func (p *policy) hasEndedNormally() bool { return p.hasFirstEnded && !p.wasInterrupted && !p.isLost }

// lose stops the job because the lock is lost. The grace period begins at trustedUntil at the latest, since a pause of
// this process does not postpone the key's expiry.
func (p *policy) lose(now instant) {
	p.isLost = true
	p.stopAt(min(now, p.trustedUntil))
}

// firstEnded records that the first process has exited, and limits how long the remaining processes may run.
func (p *policy) firstEnded(now instant, bySignal bool) {
	p.hasFirstEnded, p.wasInterrupted = true, p.wasInterrupted || bySignal
	if p.wasTerminated {
		p.beginGrace(now)
		return
	}
	p.stopAt(now + min(p.grace, lingerMax))
}

// beginGrace starts the grace period of a job that has already received SIGTERM. It cancels the policy's own SIGTERM,
// which would hit the commands that the job runs to clean up.
func (p *policy) beginGrace(now instant) {
	p.terminateAt, p.killAt = never, min(p.killAt, now+p.grace)
}

// stopAt schedules SIGTERM for the given time, and SIGKILL one grace period later. It never postpones either signal,
// and does not repeat SIGTERM once the grace period has begun.
func (p *policy) stopAt(at instant) {
	if isInGrace := p.killAt != never && p.terminateAt == never; !isInGrace {
		p.terminateAt = min(p.terminateAt, at)
	}
	p.killAt = min(p.killAt, at+p.grace)
}

// A step is what the supervision has to do now.
type step struct {
	delivery
	leaves bool    // the supervision ends, and the remaining processes continue
	next   instant // when to ask again
}

// due returns the step that is due.
func (p *policy) due(now instant) (s step) {
	if now >= p.trustedUntil {
		p.lose(now)
	}
	switch {
	case len(p.unreported) > 0 && now >= p.unreported[0].passOnAt:
		s.delivery = p.receive(arrival{signal: p.unreported[0].signal, hitSupervisor: true}, now)
		p.unreported = p.unreported[1:]
	case now >= p.terminateAt && p.keepsDaemons && p.hasEndedNormally():
		return step{leaves: true}
	case now >= p.killAt:
		p.firstKilledAt = min(p.firstKilledAt, now)
		p.isStuck = now-p.firstKilledAt >= dyingMax
		s.signal, s.leaves = syscall.SIGKILL, p.givesUpBy != 0
		s.next = now + min(max((now-p.firstKilledAt)/8, shortestKillPause), killPauseMax)
		return s
	case now >= p.terminateAt:
		s.signal, p.terminateAt = syscall.SIGTERM, never
	}
	s.next = min(p.terminateAt, p.killAt)
	if !p.isLost {
		s.next = min(s.next, p.trustedUntil)
	}
	if len(p.unreported) > 0 {
		s.next = min(s.next, p.unreported[0].passOnAt)
	}
	return s
}
