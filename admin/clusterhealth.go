package admin

import (
	"cmp"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

// A clusterHealth is the view of the whole cluster, as the console gets it.
type clusterHealth struct {
	Level    clusterview.Level     `json:"level"`
	Summary  string                `json:"summary"`  // it stays the same as long as the situation does
	Findings []clusterview.Finding `json:"findings"` // the worst first
	Notices  []clusterview.Finding `json:"notices,omitempty"`
	Servers  []serverView          `json:"servers"`
	Term     uint64                `json:"term"`
	Stored   uint64                `json:"stored"`   // bytes
	Quota    uint64                `json:"quota"`    // bytes; 0: there is none, or it is outdated
	Outdated bool                  `json:"outdated"` // no leader confirms Stored and Quota
}

// A serverView is one member in the picture of the cluster.
type serverView struct {
	ID      uint32            `json:"id"`
	Address string            `json:"address"` // for clients, or for peers if there is none
	Voter   bool              `json:"voter"`
	State   clusterview.State `json:"state"`
	// Since is when the state was first seen. If Earlier, that was this server's first look at the member.
	Since   time.Time `json:"since"`
	Earlier bool      `json:"earlier"`
	Lag     *uint64   `json:"lag"` // committed entries that it has not applied; nil: it or the leader has not answered
	Version string    `json:"version"`
	Problem string    `json:"problem"` // why it has not answered

	incarnation uint32
}

// setStateTimes sets since when each server is in its state, given the views of the previous poll.
func setStateTimes(views, previous []serverView, now time.Time) {
	absent := func(s clusterview.State) bool { return s == clusterview.Silent || s == clusterview.Unreachable }
	for i := range views {
		v := &views[i]
		v.Since, v.Earlier = now, true
		for j := range previous {
			switch p := &previous[j]; {
			case p.ID != v.ID || p.incarnation != v.incarnation:
			case p.State == v.State || absent(p.State) && absent(v.State):
				v.Since, v.Earlier = p.Since, p.Earlier
			default:
				v.Earlier = false
			}
		}
	}
}

// healthOf presents the view of a cluster.
func healthOf(view *clusterview.Status) *clusterHealth {
	health := &clusterHealth{
		Findings: view.Findings, Servers: []serverView{}, Term: view.Term, Stored: view.StoredBytes, Quota: view.QuotaBytes,
	}
	health.Notices, health.Outdated = view.Notices, view.Outdated
	if view.Outdated {
		health.Quota = 0
	}
	health.Level, health.Summary = view.Health()
	for i := range view.Servers {
		s, commit := &view.Servers[i], view.Newest.GetCommit()
		shown := serverView{
			ID: s.ID, incarnation: s.Incarnation, Address: cmp.Or(s.ClientAddress, s.Address), Voter: s.Part == "voter",
			State: s.State, Version: s.Version, Problem: s.Problem,
		}
		if s.Answer != nil && view.Leader == view.Newest.GetId() { // Only the leader knows what is committed.
			shown.Lag = new(commit - min(commit, s.Applied))
		}
		health.Servers = append(health.Servers, shown)
	}
	return health
}
