// Package apistatus converts a server's status to the API's messages.
package apistatus

import (
	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// Of returns the part of a status response that a server knows without a service.
func Of(s *server.Status) *api.StatusResponse {
	var impairments []*api.Impairment
	for _, one := range s.Impairments {
		impairments = append(impairments,
			&api.Impairment{Kind: one.Kind, Peer: uint32(one.Peer), TakesMs: uint64(one.Takes.Milliseconds())})
	}
	return &api.StatusResponse{
		Impairments: impairments, MachineVersion: s.MachineVersion, Replaying: s.Replaying,
		Cluster: s.Identity.Cluster, Id: uint32(s.Identity.Self.ID), Incarnation: s.Identity.Self.Incarnation,
		Role: s.Role.String(), Term: uint64(s.Term), Leader: uint32(s.Leader.ID),
		First: uint64(s.First), Last: uint64(s.Last), Durable: uint64(s.Durable), Commit: uint64(s.Commit), Applied: uint64(s.Applied),
		Members: Members(s), Settled: s.Settled, Core: raft.Fingerprint, Release: s.FeatureLevel, NewestRelease: s.MaxFeatureLevel,
	}
}

// Members returns the members in a status.
func Members(status *server.Status) []*api.Member {
	var members []*api.Member
	for i := range status.Members {
		m := &status.Members[i]
		part := api.Member_LEARNER
		switch {
		case m.Voter:
			part = api.Member_VOTER
		case m.Outgoing:
			part = api.Member_LEAVING
		}
		members = append(members, &api.Member{
			Id: uint32(m.ID), Incarnation: m.Incarnation, Address: m.Address, ClientAddress: m.ClientAddress, Part: part, Match: uint64(m.Match),
			NewestRelease: m.MaxFeatureLevel, Version: m.Version, Differs: uint64(m.Differs), Stalled: m.Stalled,
			NewestMachineVersion: m.NewestMachineVersion, Restarts: uint32(m.Restarts),
		})
		if status.Role == raft.Leader {
			members[i].Heard = &m.Heard
		}
	}
	return members
}

// IsFrom reports whether a response comes from a member, and not from another incarnation of it.
func IsFrom(response *api.StatusResponse, m *api.Member) bool {
	return response.GetId() == m.GetId() && response.GetIncarnation() == m.GetIncarnation()
}

// Disputed reports whether a server's data differs from a peer's and may be the wrong copy. That is the case if no
// majority has confirmed the server's data since the difference was found, or if the voters that the server hears from
// and that have no known difference are not a majority. Only a leader reports which members it hears from.
func Disputed(response *api.StatusResponse) bool {
	differs, voters, agreeing := false, 0, 0
	for _, m := range response.GetMembers() {
		if m.GetDiffers() != 0 && IsFrom(response, m) {
			return true
		}
		differs = differs || m.GetDiffers() != 0
		if m.GetPart() == api.Member_VOTER {
			voters++
			if m.GetHeard() && m.GetDiffers() == 0 {
				agreeing++
			}
		}
	}
	return differs && agreeing <= max(1, voters/2) // The server's agreement with itself confirms nothing.
}
