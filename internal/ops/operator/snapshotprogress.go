package operator

import (
	"context"
	"fmt"
	"sync"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/formation"
	"github.com/driftless-raft/driftless/internal/meter"
)

// followSnapshots watches servers until the returned function is called. As long as one of them saves, receives or loads
// a snapshot, it reports that, and restarts the timeout, because the time for a snapshot depends on the amount of data.
func (s *Session) followSnapshots(ctx context.Context, servers []Server) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		var total uint64
		for before := make([]uint64, len(servers)); environment.Sleep(ctx, 2*formation.RoundPause); {
			all := s.statusOfAll(ctx, servers)
			total = max(total, firststate.DecodeReport(all[0].GetFirstState()).Bytes) // A founder tells its size while it is empty.
			for i, now := range all {
				switch stored := now.GetSnapshotBytes(); {
				case stored > 0 && stored != before[i]:
					before[i] = stored
					s.report(meter.Bytes(stored, total, fmt.Sprint("stored by server ", servers[i].ID)))
				case now.GetApplied()+1 < now.GetFirst():
					s.report(meter.Step{Text: fmt.Sprintf("server %d loads the state", servers[i].ID)})
				default:
					continue
				}
				s.Steps.restart()
			}
		}
	})
	return func() { end(); watcher.Wait() }
}

// statusOfAll returns the status of each server, or nil for a server that does not answer.
func (s *Session) statusOfAll(ctx context.Context, servers []Server) []*api.StatusResponse {
	var addresses []string
	for _, one := range servers {
		addresses = append(addresses, one.Address)
	}
	return StatusOfEach(ctx, s.Client, addresses, nil)
}
