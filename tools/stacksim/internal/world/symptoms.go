package world

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

var symptoms = []*problems.Kind{
	problems.FailingRequests, problems.FailingForwarding, problems.StalledReplication, problems.OverdueSnapshot,
}

// ownLoad are the reasons for which a seed's own load and limits have requests refused without a fault.
var ownLoad = []any{protocol.QuotaExceeded, protocol.Busy}

// listedProblems returns the problems that the machine's server reports, if that runs.
func (m *Machine) listedProblems() []problems.Problem {
	if m.Process == nil || m.Process.Service == nil {
		return nil
	}
	return hosting.ServerOf(m.Process.Service.Server()).Problems().Present()
}

// Lists reports whether the machine's server reports a kind of problem.
func (m *Machine) Lists(kind *problems.Kind) bool {
	return slices.ContainsFunc(m.listedProblems(), func(p problems.Problem) bool { return p.Kind == kind })
}

// expectNoSymptoms is called while there is no fault. A symptom must not begin then, and must end within a minute. The
// report does not count these looks as evaluations, because nearly all of them meet a server that has never failed.
func (w *World) expectNoSymptoms() {
	calmFor := min(w.Now()-w.troubledAt, time.Since(w.disturbedUntil))
	for _, m := range w.Members() {
		for _, p := range m.listedProblems() {
			isOfCalm := time.Since(p.Since) < calmFor-settlingTime || calmFor > time.Minute+settlingTime
			switch {
			case !slices.Contains(symptoms, p.Kind) || !isOfCalm:
			case slices.Contains(ownLoad, p.Fact("reason")):
				w.Exempt(result.AtLimit)
			default:
				w.Fail(result.ShowsSymptoms, "%s says, %v after the last fault: %s", m.Name, calmFor, p.Text())
			}
		}
	}
}
