package world

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// refusals are those that callers have got from one process, without a change of the leader that it knows.
type refusals struct {
	first, last time.Duration
	seconds     int
	leaderSince time.Time
}

// The manual promises a problem after ten seconds. Responses may be delayed on their way, so the rule asks for less.
const (
	refusedFor        = 13 * time.Second
	refusedSecondsMin = 7
	refusalPauseMax   = 4 * time.Second
)

// serversFaults are the reasons that only a server gives, and never for a caller's mistake or planned maintenance.
var serversFaults = []string{protocol.NoLeader, protocol.Busy, protocol.LogFull, protocol.QuotaExceeded}

func (p *Process) listed() ([]problems.Problem, hosting.Leader) {
	owned := hosting.ServerOf(p.Service.Server())
	leader, _ := owned.Leader()
	return owned.Problems().Present(), leader
}

// Refused takes in that the server at an address has refused a valid request, which had been sent at some time. If
// that keeps happening, the server must list a problem.
func (w *World) Refused(address, reason string, sent time.Duration) {
	at := slices.IndexFunc(w.Machines, func(m *Machine) bool { return m.Address() == address })
	isPrompt := w.Now()-sent < 3*time.Second
	if at < 0 || w.Machines[at].Process == nil || w.Machines[at].Process.Service == nil ||
		!isPrompt || !slices.Contains(serversFaults, reason) {
		return
	}
	m := w.Machines[at]
	present, leader := m.Process.listed()
	r := &m.Process.refusals
	if r.seconds == 0 || w.Now()-r.last > refusalPauseMax || !r.leaderSince.Equal(leader.Since) {
		*r = refusals{first: w.Now(), last: w.Now(), seconds: 1, leaderSince: leader.Since}
	} else if w.Now()-r.last >= time.Second {
		r.last, r.seconds = w.Now(), r.seconds+1
	}
	if r.seconds < refusedSecondsMin || w.Now()-r.first < refusedFor+4*w.Plan.Cluster.ElectionTimeout {
		return
	}
	w.Evaluate(result.ShowsSymptoms)
	if !slices.ContainsFunc(present, func(p problems.Problem) bool { return p.Kind == problems.FailingRequests }) {
		w.Fail(result.ShowsSymptoms, "%s has refused requests since %v, last with %s, and does not list that",
			m.Name, r.first, reason)
	}
}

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
		present, _ := m.Process.listed()
		w.Evaluate(result.ShowsSymptoms)
		for _, p := range present {
			isOfCalm := time.Since(p.Since) < calmFor-settlingTime || calmFor > time.Minute+settlingTime
			if slices.Contains(symptoms, p.Kind) && !slices.Contains(ownLoad, p.Fact("reason")) && isOfCalm {
				w.Fail(result.ShowsSymptoms, "%s says, %v after the last fault: %s", m.Name, calmFor, p.Text())
			}
		}
	}
}
