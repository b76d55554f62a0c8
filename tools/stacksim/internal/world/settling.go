package world

import (
	"slices"
	"time"
)

// settlingTime is how long requests may go on failing after a fault.
const settlingTime = 3 * time.Second

// AllowDelays records that clients may be delayed for the given duration, by a cause that World.ActiveFaults does not count.
func (w *World) AllowDelays(duration time.Duration) {
	w.delaysAllowedUntil = max(w.delaysAllowedUntil, w.Now()+duration)
}

// noteCalm is called periodically. hasServed says whether the leader has been applying its log, without a fault, since the last
// call. Once the cluster has been healthy for settlingTime, noteCalm checks that no server starts to report failing tasks.
func (w *World) noteCalm(hasServed bool) {
	isAway := func(m *Machine) bool {
		return m.Process == nil || m.Process.isStopping || !m.Process.observer.hasLeader
	}
	if !hasServed || slices.ContainsFunc(w.Members(), isAway) || time.Now().Before(w.SlowQueriesUntil) {
		w.AllowDelays(0)
	} else if w.isCalm() {
		w.expectNoSymptoms()
	}
}

// isCalm reports whether there has been no fault or other disturbance for settlingTime.
func (w *World) isCalm() bool {
	return w.ActiveFaults == 0 && w.Now()-w.delaysAllowedUntil > settlingTime && time.Since(w.failuresAllowedUntil) > settlingTime
}
