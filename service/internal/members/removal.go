package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// monitorInterval is how often a server without a leader asks whether it was removed.
const monitorInterval = 2 * time.Second

// monitor checks periodically whether this server was removed from its cluster, until the context or the server ends.
// It reports a removal as a problem, and marks it with the file [datadir.Removed]. It withdraws both when the server
// has a leader again.
func (c *Manager) monitor(ctx context.Context) {
	directory, mayBeMarked, isMarked := c.config.Directory, true, false
	for poll.Pause(ctx, monitorInterval) == nil {
		status, err := c.server.Status(ctx)
		if err != nil {
			return
		}
		if status.Leader.ID != 0 {
			c.removed.Store(false)
			c.config.Problems.Clear(problems.Removed, "")
			if mayBeMarked {
				_ = directory.Remove(datadir.Removed)
				mayBeMarked, isMarked = false, false
			}
		} else if !c.removed.Load() && c.isRemoved(ctx, &status) {
			c.removed.Store(true)
			c.config.Problems.Set(problems.Removed, "")
		}
		// A failed write is retried, because without the file a disaster recovery from this directory gives no warning.
		if c.removed.Load() && !isMarked {
			mayBeMarked, isMarked = true, directory.Write(datadir.Removed, fmt.Append(nil, status.Identity)) == nil
		}
	}
}

// isRemoved reports whether the leader's committed configuration lacks this server. The server has to ask the other
// members, because nothing is sent to it after its removal, and it may have been down when it was removed. If no leader
// responds, the result is false.
func (c *Manager) isRemoved(ctx context.Context, own *server.Status) bool {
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
		other, err := c.config.Connections.StatusAt(limited, addresses[i])
		cancel()
		if err != nil || other.GetCluster() != own.Identity.Cluster {
			continue
		}
		if other.GetLeader() == other.GetId() {
			return other.GetSettled() && other.GetCommit() >= uint64(own.Commit) &&
				!slices.ContainsFunc(other.GetMembers(), isSelf)
		}
		// The leader may be a newer member, whose address this server does not know yet.
		for _, m := range other.GetMembers() {
			if m.GetId() == other.GetLeader() && !slices.Contains(addresses, m.GetClientAddress()) {
				addresses = append(addresses, m.GetClientAddress())
			}
		}
	}
	return false
}
