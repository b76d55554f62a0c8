package world

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// symptoms are the problems with which a server reports that one of its tasks keeps failing.
var symptoms = []*problems.Kind{
	problems.FailingRequests, problems.FailingForwarding, problems.StalledReplication, problems.OverdueSnapshot,
}

// overloadReasons are the errors that a seed's own load and reduced limits can cause without any fault.
var overloadReasons = []any{protocol.QuotaExceeded, protocol.Busy}

// listedProblems returns the problems that the machine's server currently reports, or nil if the server is down.
func (m *Machine) listedProblems() []problems.Problem {
	if m.Process == nil || m.Process.Service == nil {
		return nil
	}
	return hosting.ServerOf(m.Process.Service.Server()).Problems().Present()
}

// ReportsProblem reports whether the machine's server reports a kind of problem.
func (m *Machine) ReportsProblem(kind *problems.Kind) bool {
	return slices.ContainsFunc(m.listedProblems(), func(p problems.Problem) bool { return p.Kind == kind })
}

// expectNoSymptoms is called while there is no fault. It fails the run if a server reports a problem from the list symptoms that
// began more than settlingTime after the last fault, or that is still reported a minute after that. Problems that the workload
// causes by reaching a limit are allowed. The function does not call [World.Evaluate], because these frequent checks nearly always
// see healthy servers, and would inflate the count of meaningful checks.
func (w *World) expectNoSymptoms() {
	calmFor := min(w.Now()-w.delaysAllowedUntil, time.Since(w.failuresAllowedUntil))
	for _, m := range w.Members() {
		for _, p := range m.listedProblems() {
			isUnexplained := time.Since(p.Since) < calmFor-settlingTime || calmFor > time.Minute+settlingTime
			switch {
			case !slices.Contains(symptoms, p.Kind) || !isUnexplained:
			case slices.Contains(overloadReasons, p.Fact("reason")):
				w.Exempt(result.AtLimit)
			default:
				w.Fail(result.ShowsSymptoms, "%s says, %v after the last fault: %s", m.Name, calmFor, p.Text())
			}
		}
	}
}
