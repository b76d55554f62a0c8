package faults

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// This file has the rule shows-symptoms, as docs/reference/problems.md states it. The status names each hardship, even
// while a quorum serves, and it is green again soon after the repair.

const (
	// warningTime is longer than the ten seconds that the slowest warning of a hardship takes to begin or to end.
	warningTime = 20 * time.Second
	// failuresLinger is for how long a server may report failing requests after the last of them, if they were rare.
	failuresLinger = time.Minute
	pollInterval   = 3 * time.Second
)

// signsOf returns the states and problems by one of which the status points to a server with a hardship.
func signsOf(h plan.Hardship) []string {
	switch h.Kind {
	case plan.Crash, plan.PowerCut, plan.Restart, plan.Pause, plan.Renumber:
		return []string{string(clusterview.Silent)}
	case plan.HungDisk:
		return []string{protocol.HungDisk}
	case plan.SlowDisk:
		return []string{protocol.SlowDisk}
	case plan.FailingSnapshots:
		return []string{problems.UnsavedState.Name}
	case plan.CutLinks:
		return []string{string(clusterview.CutOff), problems.NoLink.Name}
	case plan.ClosedPort:
		return []string{string(clusterview.Unreachable), problems.NoLink.Name}
	case plan.LastingCut:
		if h.Target != plan.Client {
			return []string{problems.NoLink.Name}
		}
	}
	return nil // The hardship ends by itself, concerns only a client, or leaves a log the space that it has reserved.
}

// pointsTo reports whether a status shows one of the signs of a burden, at its server or in another server's problems.
func pointsTo(now *clusterview.Status, b burden) bool {
	for _, s := range now.Servers {
		isSign := func(p clusterview.Problem) bool {
			return (s.ID == b.at.ID || p.Peer == b.at.ID) && slices.Contains(b.signs, p.Kind)
		}
		if slices.ContainsFunc(s.Problems, isSign) || (s.ID == b.at.ID && slices.Contains(b.signs, string(s.State))) {
			return len(now.Warnings) > 0
		}
	}
	return false
}

// expectFaultsNamed demands that the status points to each machine with a hardship, as long as a quorum serves. It also
// demands that any server which keeps refusing requests says so.
func (f *fault) expectFaultsNamed(burdens []burden) {
	// Slow lookups make all servers look silent, and a single server with a closed port gives no status at all.
	canTell := f.HasQuorum() && f.LookupTime == 0 && len(f.Members()) > 1
	for _, b := range burdens {
		if canTell && len(b.signs) > 0 {
			f.awaitStatus(warningTime, "does not point to "+b.at.Name, func(now *clusterview.Status) bool { return pointsTo(now, b) })
		}
	}
	f.expectRefusalsReported(plan.OneOf(f.random, f.servers...))
}

// expectRefusalsReported sends requests to one server for as long as that refuses them, or until it reports them.
func (f *fault) expectRefusalsReported(m *world.Machine) {
	for began := f.Now(); f.clients.IsRefusedBy(m); time.Sleep(time.Second) {
		f.Excuse()
		if m.Lists(problems.FailingRequests) {
			f.Evaluate(result.ShowsSymptoms)
			return
		}
		if f.Now()-began > 2*warningTime { // Frequent changes of the leader double the time.
			f.Fail(result.ShowsSymptoms, "%s has refused each request since %v, and does not report that", m.Name, began)
		}
	}
}

// expectWarning is called once an application has been failing for long.
func (f *fault) expectWarning() {
	now, err := f.status()
	if err != nil { // No server answers, which is no green status.
		return
	}
	f.Evaluate(result.ShowsSymptoms)
	if level, summary := now.Health(); level == clusterview.Healthy && f.clients.Failing() != "" {
		f.Fail(result.ShowsSymptoms, "%s keeps failing, and the status says %q", f.clients.Failing(), summary)
	}
}

// expectNoWarning demands that the status drops its warnings after a repair.
func (f *fault) expectNoWarning() {
	for _, m := range f.Members() {
		if m.Lists(problems.UnsavedState) { // Only the next snapshot ends this warning.
			m.Compact()
		}
	}
	repairedAt := f.Now()
	f.awaitStatus(failuresLinger+warningTime, "still warns after the repair", func(now *clusterview.Status) bool {
		found := slices.DeleteFunc(slices.Clone(now.Findings), f.outlastsRepair)
		if f.Now()-repairedAt > warningTime && slices.ContainsFunc(found, isNoFailure) {
			f.Fail(result.ShowsSymptoms, "the status still warns %v after the repair: %q", f.Now()-repairedAt, now.Warnings)
		}
		return len(found) == 0
	})
}

func isNoFailure(f clusterview.Finding) bool { return f.Kind != problems.FailingRequests.Name }

// awaitStatus polls the status until that is as wanted. Otherwise the run fails, with a text that says how the status is wrong.
func (f *fault) awaitStatus(limit time.Duration, wrong string, isWanted func(*clusterview.Status) bool) {
	f.Evaluate(result.ShowsSymptoms)
	for end := f.Now() + limit; ; time.Sleep(pollInterval) {
		f.Excuse()
		isLast := f.Now() > end
		now, err := f.status()
		switch {
		case err == nil && isWanted(now):
			return
		case err == nil && isLast:
			f.Fail(result.ShowsSymptoms, "for %v, the status %s: %q", limit, wrong, now.Warnings)
		case isLast:
			f.Fail(result.ShowsSymptoms, "for %v, there is no status: %v", limit, err)
		}
	}
}
