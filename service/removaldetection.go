package service

import (
	"context"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// isRemoved reports whether a leader's committed configuration lacks this server. The server has to ask: it is sent nothing
// after its removal, and may have been down then.
func (s *Service) isRemoved(ctx context.Context, own *server.Status) bool {
	isSelf := func(m *api.Member) bool {
		return own.Identity.Self == raft.Member{ID: raft.ID(m.GetId()), Incarnation: m.GetIncarnation()}
	}
	var addresses []string
	for i := range own.Members {
		if m := &own.Members[i]; m.Member != own.Identity.Self && m.ClientAddress != "" {
			addresses = append(addresses, m.ClientAddress)
		}
	}
	for i := 0; i < len(addresses) && i < 2*raft.MaxMembers; i++ {
		limited, cancel := context.WithTimeout(ctx, monitorInterval)
		other, err := s.StatusAt(limited, addresses[i])
		if cancel(); err != nil || other.GetCluster() != own.Identity.Cluster {
			continue
		}
		if other.GetLeader() == other.GetId() {
			return other.GetSettled() && other.GetCommit() >= uint64(own.Commit) && !slices.ContainsFunc(other.GetMembers(), isSelf)
		}
		for _, m := range other.GetMembers() { // the leader may be a newer member
			if m.GetId() == other.GetLeader() && !slices.Contains(addresses, m.GetClientAddress()) {
				addresses = append(addresses, m.GetClientAddress())
			}
		}
	}
	return false
}
