package world

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// settlingTime is how long a client may go on suspecting a connection after a fault.
const settlingTime = 3 * time.Second

// Unsettle says that for some time a client may be kept waiting by something that is not among the faults under way.
func (w *World) Unsettle(duration time.Duration) { w.troubledAt = max(w.troubledAt, w.Now()+duration) }

// Hold says that goroutines of a client are paused for some time. A client's goroutines may belong to any process that
// has called the client, so that counts for all clients.
func (w *World) Hold(duration time.Duration) {
	w.heldUntil = max(w.heldUntil, w.Now()+duration)
	w.Unsettle(duration)
}

// hasRunFor reports whether all clients have run for a duration since some time, without a pause or a long stall.
func (w *World) hasRunFor(duration, since time.Duration) bool {
	return w.Now()-max(since, w.heldUntil) >= duration && time.Since(w.StallEnd) >= duration
}

// noteCalm takes in whether the leader has served without a fault since the last call.
func (w *World) noteCalm(hasServed bool) {
	isAway := func(m *Machine) bool {
		return m.Process == nil || m.Process.isStopping || !m.Process.observer.hasLeader
	}
	if !hasServed || slices.ContainsFunc(w.Members(), isAway) || time.Now().Before(w.CostlyUntil) {
		w.Unsettle(0)
	} else if w.isCalm() {
		w.Evaluate(result.KeepsHealthy)
		w.expectNoSymptoms()
	}
}

// isCalm reports whether nothing has been wrong for a while.
func (w *World) isCalm() bool {
	return w.Troubles == 0 && w.Now()-w.troubledAt > settlingTime && time.Since(w.disturbedUntil) > settlingTime
}
