package service

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// monitorInterval is how often a service looks for conditions that an operator should know of.
const monitorInterval = 2 * time.Second

// monitor logs when the store nears its quota, and when the server was removed from its cluster. It also frees saved
// events that are no longer needed.
func (s *Service) monitor(ctx context.Context) {
	values, warned := s.cluster.values, false
	for pause(ctx, monitorInterval) == nil {
		values.dropSavedEvents(s.cluster.config.Events)
		stored := values.machine.storedBytes.Load()
		near := values.quota > 0 && stored >= values.quota/100*protocol.QuotaWarningPercent
		if near && !warned {
			s.logger.WarnContext(ctx, "the store is near its quota", "stored_bytes", stored, "quota_bytes", values.quota)
		}
		warned = near

		status, err := s.server.Status(ctx)
		if err != nil {
			return
		}
		if status.Leader.ID != 0 {
			s.cluster.removed.Store(false)
		} else if !s.cluster.removed.Load() && s.isRemoved(ctx, &status) {
			s.cluster.removed.Store(true)
			s.logger.WarnContext(ctx, "this server was removed from its cluster, or replaced: stop it, and empty its directory before it joins again")
		}
	}
}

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
