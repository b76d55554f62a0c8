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

// This file checks the invariant result.ShowsSymptoms: even while a quorum serves, the status must point to a
// server whose hardship has symptoms, and it must drop those warnings soon after the repair.

const (
	// warningTime is how long a warning may take to appear or to disappear.
	warningTime = 20 * time.Second
	// failuresLinger is how long a server may keep reporting failing requests after the last failure, if failures were rare.
	failuresLinger = time.Minute
	pollInterval   = 3 * time.Second
)

// symptomsOf returns server states and problems, at least one of which the status must report for a server with the hardship.
func symptomsOf(h plan.Hardship) []string {
	switch h.Kind {
	case plan.Crash, plan.PowerCut, plan.Restart, plan.Pause, plan.AddressChange:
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
	case plan.Partition:
		if h.Target != plan.Client {
			return []string{problems.NoLink.Name}
		}
	}
	// The other hardships need not show: the servers may overcome them or not notice them, and on a full disk the
	// log may still have preallocated space.
	return nil
}

// pointsTo reports whether the status has a warning, and shows one of a faulty machine's symptoms: as that
// server's own state or problem, or as a problem that another server has with it.
func pointsTo(now *clusterview.Status, b faultyMachine) bool {
	// A follower whose client port is closed looks silent, unless the leader hears it and can say so.
	leaderAnswers := slices.ContainsFunc(now.Servers, func(s clusterview.Server) bool { return s.ID == now.Leader && s.Answer != nil })
	if b.at.ClosedClientPort > 0 && (!leaderAnswers || b.at.Outages > 0) {
		b.symptoms = append(slices.Clone(b.symptoms), string(clusterview.Silent))
	}
	for _, s := range now.Servers {
		isSymptom := func(p clusterview.Problem) bool {
			return (s.ID == b.at.ID || p.Peer == b.at.ID) && slices.Contains(b.symptoms, p.Kind)
		}
		if slices.ContainsFunc(s.Problems, isSymptom) || (s.ID == b.at.ID && slices.Contains(b.symptoms, string(s.State))) {
			return len(now.Warnings) > 0
		}
	}
	return false
}

// expectFaultsNamed demands that the status points to each faulty machine that has symptoms, provided that there is a quorum. It also
// picks one of the servers that were hit last. If that server keeps refusing requests, it must report the problem failing-requests.
func (f *fault) expectFaultsNamed(faulty []faultyMachine) {
	// Slow lookups make all servers look silent, and without an open client port there is no status at all.
	isOpen := func(m *world.Machine) bool { return m.Outages == 0 && m.ClosedClientPort == 0 }
	canTell := f.HasQuorum() && f.LookupTime == 0 && len(f.Members()) > 1 && slices.ContainsFunc(f.Members(), isOpen)
	for _, b := range faulty {
		// Another hardship may have kept the log from filling, and a server that has tried no snapshot has nothing to report.
		isLatent := !b.at.HasFailedToSave && !slices.ContainsFunc(b.symptoms, func(s string) bool { return s != problems.UnsavedState.Name })
		// A disk that gets no writes can't be seen to hang, and no client can write while the leader's port is closed.
		isLatent = isLatent || f.IsLeaderPortClosed() && !slices.ContainsFunc(b.symptoms, func(s string) bool {
			return s != protocol.HungDisk && s != protocol.SlowDisk
		})
		if canTell && len(b.symptoms) > 0 && !isLatent {
			f.awaitStatus(warningTime, "does not point to "+b.at.Name, func(now *clusterview.Status) bool { return pointsTo(now, b) })
		}
	}
	f.expectRefusalsReported(plan.OneOf(f.random, f.servers...))
}

// expectRefusalsReported sends requests to a server until it either stops refusing them or reports failing-requests.
func (f *fault) expectRefusalsReported(m *world.Machine) {
	for began := f.Now(); f.clients.IsRefusedBy(m); time.Sleep(time.Second) {
		f.RestartAwaitTimeout()
		if m.ReportsProblem(problems.FailingRequests) {
			f.Evaluate(result.ShowsSymptoms)
			return
		}
		if f.Now()-began > 2*warningTime { // Frequent leader changes can double the time that the report takes.
			f.Fail(result.ShowsSymptoms, "%s has refused each request since %v, and does not report that", m.Name, began)
		}
	}
}

// expectWarning demands that the status is not healthy. It is called once an application has been failing for a long time.
func (f *fault) expectWarning() {
	now, err := f.status()
	if err != nil { // If no server answers, the status does not claim to be healthy either.
		return
	}
	f.Evaluate(result.ShowsSymptoms)
	if level, summary := now.Health(); level == clusterview.Healthy && f.clients.WaitingApplication() != "" {
		f.Fail(result.ShowsSymptoms, "%s keeps failing, and the status says %q", f.clients.WaitingApplication(), summary)
	}
}

// expectNoWarning demands that the status drops its warnings after a repair, except for those that outlastsRepair accepts.
func (f *fault) expectNoWarning() {
	for _, m := range f.Members() {
		if m.ReportsProblem(problems.UnsavedState) { // Take a snapshot, because only a successful snapshot clears this warning.
			m.Compact()
		}
	}
	repairedAt := f.Now()
	f.awaitStatus(failuresLinger+warningTime, "still warns after the repair", func(now *clusterview.Status) bool {
		found := slices.DeleteFunc(slices.Clone(now.Findings), f.outlastsRepair)
		if f.Now()-repairedAt > warningTime && slices.ContainsFunc(found, isNotAboutRequests) {
			f.Fail(result.ShowsSymptoms, "the status still warns %v after the repair: %q", f.Now()-repairedAt, now.Warnings)
		}
		return len(found) == 0
	})
}

func isNotAboutRequests(f clusterview.Finding) bool { return f.Kind != problems.FailingRequests.Name }

// awaitStatus polls the status until isWanted accepts it. After the time limit, the run fails with a message that includes the text wrong.
func (f *fault) awaitStatus(limit time.Duration, wrong string, isWanted func(*clusterview.Status) bool) {
	f.Evaluate(result.ShowsSymptoms)
	for end := f.Now() + limit; ; time.Sleep(pollInterval) {
		f.RestartAwaitTimeout()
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
