package service

import (
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// monitorInterval is how often a service looks for conditions that an operator should know of.
const monitorInterval = 2 * time.Second

// monitor reports when the store nears its quota, and when the server was removed from its cluster. It also frees saved
// events that are no longer needed.
func (s *Service) monitor(ctx context.Context) {
	host := s.cluster.host
	directory, mayBeMarked, isMarked := s.cluster.config.directory(), true, false
	for host.learnCluster(ctx); pause(ctx, monitorInterval) == nil; host.learnCluster(ctx) {
		host.dropSavedEvents(s.cluster.config.Events)
		stored, limit := host.machine.storedBytes(), host.quotaBytes()
		if limit > 0 && stored >= limit/100*protocol.QuotaWarningPercent {
			host.problems.Set(problems.NearQuota, "", stored, limit)
		} else {
			host.problems.Clear(problems.NearQuota, "")
		}

		status, err := s.server.Status(ctx)
		if err != nil {
			return
		}
		if status.Leader.ID != 0 {
			s.cluster.removed.Store(false)
			host.problems.Clear(problems.Removed, "")
			if mayBeMarked {
				_ = directory.Remove(datadir.Removed)
				mayBeMarked, isMarked = false, false
			}
		} else if !s.cluster.removed.Load() && s.isRemoved(ctx, &status) {
			s.cluster.removed.Store(true)
			host.problems.Set(problems.Removed, "")
		}
		if s.cluster.removed.Load() && !isMarked { // without the file, a recovery does not warn
			mayBeMarked, isMarked = true, directory.Write(datadir.Removed, fmt.Append(nil, status.Identity)) == nil
		}
	}
}

// learnCluster lets refusals name the cluster, also if no request was ever admitted.
func (h *host) learnCluster(ctx context.Context) { _, _ = h.cluster(ctx) }
