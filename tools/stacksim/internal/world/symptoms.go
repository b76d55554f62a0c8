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

// expectNoSymptoms is called while there is no fault. A symptom must not begin then, and must end within a minute.
func (w *World) expectNoSymptoms() {
	calmFor := min(w.Now()-w.troubledAt, time.Since(w.disturbedUntil))
	for _, m := range w.Members() {
		if m.Process.Service == nil {
			continue
		}
		w.Evaluate(result.ShowsSymptoms)
		for _, p := range hosting.ServerOf(m.Process.Service.Server()).Problems().Present() {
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
