package workload

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// Two rules judge every combination of application, route and faults:
//
//   - served: while a majority can serve, each application is served in the time that the manual promises.
//   - shows-symptoms: while an application that reaches a server keeps failing, the status is not green. The rest of this
//     rule is in faults/symptoms.go.

const (
	judgeInterval = 250 * time.Millisecond
	// FailoverTime is what docs/program/failover.md promises for one fault. It is twice as long behind a balancer.
	FailoverTime = 5 * time.Second
	// searchTime is for how long docs/program/watches.md lets a watch wait for a silent server.
	searchTime = 13 * time.Second
	// resendsMax is how often docs/program/failover.md lets a client resend its writes to a slow cluster.
	resendsMax = 10
	// symptomTime is longer than servers take to report that requests keep failing.
	symptomTime = 15 * time.Second
)

// A wait is what the rules know of an application. Its times are 0 until the event has happened.
type wait struct {
	servedAt  time.Duration
	since     time.Duration // is when the application first asked in vain. It is 0 while the application is served.
	calledAt  time.Duration // is when its open call began.
	triedAt   time.Duration // is the last time at which it can be said to have asked in vain.
	excusedAt time.Duration // is when the application last had no way to a server that could serve it.
	err       error
	isTimed   bool // The time limit has been running during this wait.
	isExempt  bool // An exemption was counted for this wait.
}

func (a *application) noteWaiting() { a.since = cmp.Or(a.since, a.world.Now()) }

func (a *application) noteServed() { a.wait = wait{servedAt: a.world.Now()} }

// hasWay reports whether one of the application's addresses leads to a server that can serve it.
func (a *application) hasWay() bool {
	w := a.world
	isSound := func(m *world.Machine) bool { return m.IsSound(a.address) }
	switch {
	case a.Entry == plan.Tunnel:
		return isSound(w.TunnelEnd())
	case a.Entry.IsBalancer():
		return slices.ContainsFunc(w.Members(), isSound) && !slices.ContainsFunc(w.Members(), a.mayBeLedAstray)
	}
	return slices.ContainsFunc(w.Machines[:len(a.entrances)], func(m *world.Machine) bool {
		return isSound(m) && (a.Entry == plan.Names || slices.Contains(a.entrances, m.Address()))
	})
}

// mayBeLedAstray reports whether a balancer of connections may choose a machine that only this application can't reach. The
// balancer's health check does not see that fault.
func (a *application) mayBeLedAstray(m *world.Machine) bool {
	mayBeChosen := a.Entry == plan.Balancer || (a.Entry == plan.StickyBalancer && m == a.world.LastChoice(a.Entry))
	return mayBeChosen && slices.Contains(m.Unreachable, a.address)
}

// excuse returns the limit of the manual under which the application may wait for any time, or "".
func (a *application) excuse() result.Exemption {
	switch {
	case !a.hasWay():
		return result.WayBlocked
	case a.world.ShieldsLeader():
		return result.LeaderShielded
	case a.Habit == plan.LargeValues && a.ByteTime > 0 && a.sessionsMax() <= tinySessionsMax: // Its session ends meanwhile.
		return result.AtLimit
	}
	return ""
}

// limit returns how long docs/program/failover.md lets the application wait.
func (a *application) limit() time.Duration {
	limit := max(a.world.Allowance, FailoverTime)
	if a.Entry.IsBalancer() {
		limit += min(limit, 2*FailoverTime)
	}
	switch a.Habit {
	case plan.LargeValues: // The value may go to a follower, to a leader that fails, and to the next leader.
		limit += 3*largeBytes*a.ByteTime + clientconn.SendingTime(largeBytes)
	case plan.SteadyWrites:
		limit += clientconn.SendingTime(steadyBytes * int64(a.Deadline/steadyInterval))
	}
	return limit
}

// judgeWait applies the rule served.
func (a *application) judgeWait() {
	w, now := a.world, a.world.Now()
	if a.restart != nil && a.generation != w.Model.Generation() {
		go a.restart() // A stalled goroutine may hold a lock of the context.
		a.wait = wait{}
		return
	}
	isBehind := a.watched != nil && !a.watched.Covers(w.Model.Now().Revision)
	if isBehind {
		a.noteWaiting()
	}
	if a.since == 0 {
		return
	}
	if isBehind || (a.calledAt > 0 && now-a.calledAt > time.Second) || a.Habit == plan.Mirrors {
		a.triedAt = now
	}
	excuse := a.excuse()
	if excuse != "" {
		a.excusedAt = now
	}
	// The time for which a passing fault or a blocked way has really kept the application waiting is an outage for it.
	timedFrom := max(a.since, w.ServesFrom(), world.AfterBackoff(a.since, max(a.excusedAt, w.PassingAt())))
	if a.triedAt > timedFrom && !a.isTimed {
		a.isTimed = true
		w.Evaluate(result.Served)
		w.Logf(a.name, "MUST BE SERVED within %v of %v", a.limit(), timedFrom)
	}
	switch late := a.triedAt - timedFrom - a.limit(); {
	case late > 0 && late < searchTime && a.isSearching():
		a.exempt(result.SearchWaits)
	case late > 0 && late < resendsMax/2*largeBytes*a.ByteTime && a.mayResendValue():
		a.exempt(result.ValueResent)
	case late > 0 && a.since != 0:
		w.Fail(result.Served, "%s %+v has waited since %v, and a quorum could serve it for more than %v: %v",
			a.name, a.Application, a.since, a.limit(), a.err)
	case a.triedAt-a.since > a.limit() && w.HasQuorum():
		a.exempt(cmp.Or(excuse, result.FaultsGoOn))
	}
}

// mayResendValue reports whether the application's link to a balancer is so slow that a large value seems to be stuck.
func (a *application) mayResendValue() bool {
	return a.Habit == plan.LargeValues && a.Entry.IsBalancer() && a.ByteTime > plan.SlowestByteTime/4
}

// isSearching reports whether the application's watch needs a change that no sound server has, or whether a fault has met
// the watch while it was asking the members for its first change.
func (a *application) isSearching() bool {
	if a.Habit == plan.NewWatches && a.since <= a.world.ChangedAt()+judgeInterval {
		return true
	}
	return a.watched != nil && a.Habit != plan.Mirrors && a.hosts[1].findChange(a.watched, a.world.Cluster) == nil
}

func (a *application) exempt(exemption result.Exemption) {
	if !a.isExempt {
		a.isExempt = true
		a.world.Exempt(exemption)
	}
}

// AwaitApplications waits until each application has been served once more, or the cluster owes it nothing.
// The rule served ends the run if that takes too long.
func (l *Workload) AwaitApplications() {
	w, began := l.world, l.world.Now()
	isOwed := func(a *application) bool {
		isIdle := a.since == 0 && (a.watched != nil || a.needsNothing)
		return a.restart != nil && a.servedAt <= began && !isIdle && a.excuse() == ""
	}
	for w.HasQuorum() && slices.ContainsFunc(l.applications, isOwed) {
		time.Sleep(judgeInterval)
	}
}

// Failing returns the name of an application that the cluster itself has kept waiting for long, or "".
func (l *Workload) Failing() string {
	for _, a := range l.applications {
		isLong := a.since != 0 && a.triedAt-max(a.since, l.world.ChangedAt()) > symptomTime
		if isLong && a.hasWay() && (!l.world.HasQuorum() || l.world.ShieldsLeader()) {
			return a.name
		}
	}
	return ""
}

// IsRefusedBy sends one write to a server, and reports whether the server has refused it for a reason that is no fault of
// the caller's.
func (l *Workload) IsRefusedBy(m *world.Machine) bool {
	deletion := newWrite(model.Delete).with(l.drawKey(), nil, 0) // No quota refuses that.
	deletion.at = m
	err := l.perform(context.Background(), "a direct caller", l.hosts[0].newRoute(plan.GRPC), deletion, 2*FailoverTime)
	return slices.Contains([]string{protocol.NoLeader, protocol.LogFull, protocol.OutcomeUnknown}, reasonOf(err))
}

// FillLog writes until a log that is not cut would be full, or until a write fails.
func (l *Workload) FillLog() {
	count, valueBytes := l.world.Plan.Cluster.LogEntries, 0
	if limit := l.world.Plan.Cluster.LogBytes; limit > 0 {
		count, valueBytes = limit/largeBytes+1, largeBytes
	}
	for ; count > 0 && l.Put("fill", valueBytes, time.Second) == nil; count-- {
	}
	_ = l.Put("fill", 0, time.Second) // The model has the error.
}
