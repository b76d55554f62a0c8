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

// Two invariants apply to every combination of application, route and faults:
//
//   - served: while a majority can serve, each application is served within the time that the manual promises.
//   - shows-symptoms: while an application that can reach a server keeps failing, the status is not healthy. The rest of this
//     invariant is checked in faults/symptoms.go.

const (
	checkInterval = 250 * time.Millisecond
	// FailoverTime is the delay that docs/program/failover.md allows when a server crashes, freezes or is cut off from its peers.
	FailoverTime = 5 * time.Second
	// searchTime is how long docs/program/watches.md lets a watch wait for a server that does not respond.
	searchTime = 13 * time.Second
	// resendsMax is how often client/FAILOVER.md lets a client resend its writes to a slow cluster.
	resendsMax = 10
	// longWriteTime is how long a write must take for client/FAILOVER.md to allow one more resend.
	longWriteTime = 5 * time.Second
	// symptomTime is longer than the time that servers need to report that requests keep failing.
	symptomTime = 15 * time.Second
)

// A wait records how long an application has been waiting to be served. A time is 0 if it has not been recorded during this wait.
type wait struct {
	servedAt time.Duration
	since    time.Duration // since is when the application began to wait, or 0 if it is not waiting.
	calledAt time.Duration // calledAt is when the running call began.
	triedAt  time.Duration // triedAt is the latest time at which the application is known to have been trying.
	exemptAt time.Duration // exemptAt is the latest time at which application.exemption lifted the time limit.
	err      error
	isTimed  bool // The time limit has been running during this wait.
	isExempt bool // The run's result already counts an exemption from the time limit for this wait.
}

func (a *application) noteWaiting() { a.since = cmp.Or(a.since, a.world.Now()) }

func (a *application) noteServed() { a.wait = wait{servedAt: a.world.Now()} }

// hasRoute reports whether one of the application's addresses leads to a server that can serve the application.
func (a *application) hasRoute() bool {
	w := a.world
	isSound := func(m *world.Machine) bool { return m.CanServe(a.address) }
	switch {
	case a.Entry == plan.Tunnel:
		return isSound(w.TunnelEnd())
	case a.Entry.IsBalancer():
		return slices.ContainsFunc(w.Members(), isSound) && !slices.ContainsFunc(w.Members(), a.mayBeMisrouted)
	}
	return slices.ContainsFunc(w.Machines[:len(a.entryAddresses)], func(m *world.Machine) bool {
		return isSound(m) && (a.Entry == plan.Names || slices.Contains(a.entryAddresses, m.Address()))
	})
}

// mayBeMisrouted reports whether a TCP load balancer may pick m although this application can't reach m. The
// load balancer's health check can't detect a fault that affects only one client.
func (a *application) mayBeMisrouted(m *world.Machine) bool {
	mayBeChosen := a.Entry == plan.Balancer || (a.Entry == plan.StickyBalancer && m == a.world.LastBackend(a.Entry))
	return mayBeChosen && slices.Contains(m.Unreachable, a.address)
}

// exemption returns the reason why the application currently has no time limit for being served, or "" if the limit applies.
func (a *application) exemption() result.Exemption {
	switch {
	case !a.hasRoute():
		return result.NoReachableServer
	case a.world.IsLeaderPortClosed():
		return result.LeaderPortClosed
	case a.Habit == plan.LargeValues && a.ByteTime > 0 && a.sessionsMax() <= tinySessionsMax:
		// A tiny session table evicts the application's session before a large value has crossed the slow link.
		return result.AtLimit
	}
	return ""
}

// limit returns how long docs/program/failover.md lets the application wait.
func (a *application) limit() time.Duration {
	limit := max(a.world.FailoverAllowance, FailoverTime)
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

// checkWait checks the invariant result.Served: it fails the run if the application has waited for longer than the manual allows.
func (a *application) checkWait() {
	w, now := a.world, a.world.Now()
	if a.restart != nil && a.generation != w.Model.Generation() {
		go a.restart() // Cancelling may block, because a stalled goroutine may hold the context's lock.
		a.wait = wait{}
		return
	}
	isBehind := a.watched != nil && !a.watched.Covers(w.Model.CurrentState().Revision)
	if isBehind {
		a.noteWaiting()
	}
	if a.since == 0 {
		return
	}
	if isBehind || (a.calledAt > 0 && now-a.calledAt > time.Second) || a.Habit == plan.Mirrors {
		a.triedAt = now
	}
	exemption := a.exemption()
	if exemption != "" {
		a.exemptAt = now
	}
	// If a transient fault or an exemption has kept the application waiting, its client may be backing off. The time
	// limit then starts only after that backoff.
	timedFrom := max(a.since, w.FailoverStart(), world.AfterBackoff(a.since, max(a.exemptAt, w.LastTransientFault())))
	if a.triedAt > timedFrom && !a.isTimed {
		a.isTimed = true
		w.Evaluate(result.Served)
		w.Logf(a.name, "MUST BE SERVED within %v of %v", a.limit(), timedFrom)
	}
	switch late := a.triedAt - timedFrom - a.limit(); {
	case late > 0 && late < searchTime && a.isSearching():
		a.exempt(result.WatchAwaitsSilentServer)
	case late > 0 && late < resendsMax/2*largeBytes*a.ByteTime && a.mayResendValue():
		a.exempt(result.ValueResent)
	case late > 0 && a.since != 0:
		w.Fail(result.Served, "%s %+v has waited since %v, and a quorum could serve it for more than %v: %v",
			a.name, a.Application, a.since, a.limit(), a.err)
	case a.triedAt-a.since > a.limit() && w.HasQuorum():
		a.exempt(cmp.Or(exemption, result.SuccessiveFaults))
	}
}

// mayResendValue reports whether the link to a load balancer is so slow that the client may think a large value is stuck.
func (a *application) mayResendValue() bool {
	looksBalanced := a.Entry.IsBalancer() || (a.Entry == plan.Tunnel && a.world.HasSlowDisks())
	return a.Habit == plan.LargeValues && looksBalanced && a.ByteTime > plan.SlowestByteTime/4
}

// isSearching reports whether the application's Go client may be trying each member in turn to find a watch's next
// change. That happens if no healthy server has the change, or if a fault hit a new watch before its first change.
func (a *application) isSearching() bool {
	if a.Habit == plan.NewWatches && a.since <= a.world.LastFaultChange()+checkInterval {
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

// AwaitApplications waits until each application has been served once more, is idle, or has no time limit, or
// until the quorum is lost. It needs no timeout, because checkWait fails the run if an application waits too long.
func (wl *Workload) AwaitApplications() {
	w, began := wl.world, wl.world.Now()
	isOwed := func(a *application) bool {
		isIdle := a.since == 0 && (a.watched != nil || a.needsNothing)
		return a.restart != nil && a.servedAt <= began && !isIdle && a.exemption() == ""
	}
	for w.HasQuorum() && slices.ContainsFunc(wl.applications, isOwed) {
		time.Sleep(checkInterval)
	}
}

// WaitingApplication returns the name of an application that can reach a server, but that an unavailable cluster has kept
// waiting for longer than symptomTime. It returns "" if there is no such application.
func (wl *Workload) WaitingApplication() string {
	for _, a := range wl.applications {
		isLong := a.since != 0 && a.triedAt-max(a.since, wl.world.LastFaultChange()) > symptomTime
		if isLong && a.hasRoute() && (!wl.world.HasQuorum() || wl.world.IsLeaderPortClosed()) {
			return a.name
		}
	}
	return ""
}

// IsRefusedBy sends one write to a server, and reports whether the write failed with NO_LEADER, LOG_FULL or OUTCOME_UNKNOWN.
func (wl *Workload) IsRefusedBy(m *world.Machine) bool {
	deletion := newWrite(model.Delete).with(wl.drawKey(), nil, 0) // A deletion succeeds even if the quota is full.
	deletion.at = m
	err := wl.perform(context.Background(), "a direct caller", wl.hosts[0].newRoute(plan.GRPC), deletion, 2*FailoverTime)
	return slices.Contains([]string{protocol.NoLeader, protocol.LogFull, protocol.OutcomeUnknown}, ReasonOf(err))
}

// FillLog writes enough to fill a log that is not being compacted. It stops early if a write fails.
func (wl *Workload) FillLog() {
	count, valueBytes := wl.world.Plan.Cluster.LogEntries, 0
	if limit := wl.world.Plan.Cluster.LogBytes; limit > 0 {
		count, valueBytes = limit/largeBytes+1, largeBytes
	}
	for ; count > 0 && wl.Put("fill", valueBytes, time.Second) == nil; count-- {
	}
	_ = wl.Put("fill", 0, time.Second)
}
