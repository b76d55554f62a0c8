package world

import (
	"slices"
	"time"
)

// settlingTime is how long requests may go on failing after a fault.
const settlingTime = 3 * time.Second

// Unsettle says that for some time a client may be kept waiting by something that is not among the faults under way.
func (w *World) Unsettle(duration time.Duration) { w.troubledAt = max(w.troubledAt, w.Now()+duration) }

// noteCalm takes in whether the leader has served without a fault since the last call.
func (w *World) noteCalm(hasServed bool) {
	isAway := func(m *Machine) bool {
		return m.Process == nil || m.Process.isStopping || !m.Process.observer.hasLeader
	}
	if !hasServed || slices.ContainsFunc(w.Members(), isAway) || time.Now().Before(w.CostlyUntil) {
		w.Unsettle(0)
	} else if w.isCalm() {
		w.expectNoSymptoms()
	}
}

// isCalm reports whether nothing has been wrong for a while.
func (w *World) isCalm() bool {
	return w.Troubles == 0 && w.Now()-w.troubledAt > settlingTime && time.Since(w.disturbedUntil) > settlingTime
}
