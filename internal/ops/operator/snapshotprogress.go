package operator

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/progress/meter"
)

// loadTime returns how long loading a snapshot counts as progress. A server can't tell a slow Restore from one that hangs,
// because a database may read its snapshot quickly and then build its indexes. So the time is generous.
func loadTime(bytes uint64) time.Duration {
	return 5*time.Minute + time.Duration(bytes>>20)*time.Second
}

// IsLoading reports whether a server has stored a snapshot that its state machine has not loaded yet.
func IsLoading(server *api.StatusResponse) bool { return server.GetApplied()+1 < server.GetFirst() }

// followSnapshots watches servers until the returned function is called. As long as one of them saves or receives a
// snapshot, or loads it within [loadTime], followSnapshots reports that, and restarts the timeout.
func (s *Session) followSnapshots(ctx context.Context, servers []Server) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		var total uint64
		for seen := make([]snapshotProgress, len(servers)); environment.Sleep(ctx, 2*formation.RoundPause); {
			all := s.statusOfAll(ctx, servers)
			total = max(total, firststate.DecodeReport(all[0].GetFirstState()).Bytes) // A founder tells its size while it is empty.
			for i, now := range all {
				p, id, stored := &seen[i], servers[i].ID, now.GetSnapshotBytes()
				switch limit := loadTime(stored); {
				case !IsLoading(now) && stored > 0 && stored != p.stored:
					*p = snapshotProgress{stored: stored}
					s.report(meter.Bytes(stored, total, fmt.Sprint("stored by server ", id)))
					s.Steps.restart()
				case !IsLoading(now) || p.isOverdue:
				case p.loadingSince.IsZero() || time.Since(p.loadingSince) < limit:
					p.loadingSince = cmp.Or(p.loadingSince, time.Now())
					s.report(meter.Step{Text: fmt.Sprintf("server %d loads the state", id)})
					s.Steps.restart()
				default:
					p.isOverdue = true
					s.warnf("server %d has been loading a snapshot for %v, so --timeout applies again: let the server go on if its "+
						"state machine's Restore is only slow, and otherwise restart it", id, limit)
				}
			}
		}
	})
	return func() { end(); watcher.Wait() }
}

// A snapshotProgress is what followSnapshots has seen of a server's latest snapshot.
type snapshotProgress struct {
	stored       uint64
	loadingSince time.Time
	isOverdue    bool
}

// statusOfAll returns the status of each server, or nil for a server that does not answer.
func (s *Session) statusOfAll(ctx context.Context, servers []Server) []*api.StatusResponse {
	var addresses []string
	for _, one := range servers {
		addresses = append(addresses, one.Address)
	}
	return StatusOfEach(ctx, s.Client, addresses, nil)
}
