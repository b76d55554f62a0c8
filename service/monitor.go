package service

import (
	"context"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// monitorInterval is how often a service looks for conditions that an operator should know of.
const monitorInterval = 2 * time.Second

// monitor logs when the store nears its quota, and when the server was removed from its cluster. It also frees saved
// events that are no longer needed.
func (s *Service) monitor(ctx context.Context) {
	host, warned := s.cluster.host, false
	directory, mayBeMarked, isMarked := s.cluster.config.directory(), true, false
	for host.learnCluster(ctx); pause(ctx, monitorInterval) == nil; host.learnCluster(ctx) {
		host.dropSavedEvents(s.cluster.config.Events)
		stored, limit := host.machine.storedBytes(), host.quotaBytes()
		near := limit > 0 && stored >= limit/100*protocol.QuotaWarningPercent
		if near && !warned {
			s.logger.WarnContext(ctx, "the store is near its quota", "stored_bytes", stored, "quota_bytes", limit)
		}
		warned = near

		status, err := s.server.Status(ctx)
		if err != nil {
			return
		}
		if status.Leader.ID != 0 {
			s.cluster.removed.Store(false)
			if mayBeMarked {
				_ = directory.Remove(datadir.Removed)
				mayBeMarked, isMarked = false, false
			}
		} else if !s.cluster.removed.Load() && s.isRemoved(ctx, &status) {
			s.cluster.removed.Store(true)
			s.logger.WarnContext(ctx, "this server was removed from its cluster, or replaced: stop it, and empty its directory before it joins again")
		}
		if s.cluster.removed.Load() && !isMarked { // without the file, a recovery does not warn
			mayBeMarked, isMarked = true, directory.Write(datadir.Removed, fmt.Append(nil, status.Identity)) == nil
		}
	}
}

// learnCluster lets refusals name the cluster, also if no request was ever admitted.
func (h *host) learnCluster(ctx context.Context) { _, _ = h.cluster(ctx) }
