package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/problems"
)

// A SnapshotResult is the output of `cluster snapshot` for one server.
type SnapshotResult struct {
	Server string `json:"server"` // the server's client address
	Index  uint64 `json:"index"`  // the last index that the snapshot covers
}

// WriteText writes the result for people.
func (t *SnapshotResult) WriteText(out io.Writer) {
	fmt.Fprintf(out, "%s has a snapshot up to entry %d\n", t.Server, t.Index)
}

// Snapshot takes a snapshot on each server that answers, one after the other, and reports each.
func (s *Session) Snapshot(ctx context.Context, report func(*SnapshotResult) error) error {
	now, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if len(now.Servers) == 0 {
		return errors.New("no snapshot was taken: no server that answers is a member of a cluster; see 'driftless cluster status'")
	}
	var failed []error
	for i := range now.Servers {
		stop := s.excuseWhileAnswering(ctx, now.Servers[i].ClientAddress)
		taken, err := snapshotAt(ctx, s.Client, &now.Servers[i])
		stop()
		if err != nil {
			failed = append(failed, fmt.Errorf("server %d has taken no snapshot: %s", now.Servers[i].ID, MessageOf(err)))
			continue
		}
		if err := report(taken); err != nil {
			return err
		}
	}
	if len(failed) > 0 && len(failed) < len(now.Servers) {
		return Partial(errors.Join(failed...))
	}
	return errors.Join(failed...)
}

// snapshotAt takes a snapshot on one server.
func snapshotAt(ctx context.Context, c *client.Client, one *clusterview.Server) (*SnapshotResult, error) {
	if one.Role == "" {
		return nil, fmt.Errorf("it does not answer: %s", one.Problem)
	}
	connection, err := c.Member(one.ClientAddress)
	if err != nil {
		return nil, err
	}
	taken, err := api.NewClusterClient(connection).Snapshot(ctx, &api.SnapshotRequest{})
	return &SnapshotResult{one.ClientAddress, taken.GetIndex()}, err
}

// excuseWhileAnswering keeps restarting the timeout as long as a server has a leader, is not stalled and does not
// report its snapshot as overdue, until stop is called. No fixed timeout would do, because the time for a snapshot
// grows with the size of the state.
func (s *Session) excuseWhileAnswering(ctx context.Context, address string) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	var asking sync.WaitGroup
	asking.Go(func() {
		for s.Steps.restart(); environment.Sleep(ctx, time.Second); {
			now, _ := StatusAt(ctx, s.Client.Member, address)
			isOverdue := func(p *api.Problem) bool { return p.GetKind() == problems.OverdueSnapshot.Name }
			isStuck := slices.ContainsFunc(now.GetMembers(), (*api.Member).GetStalled) ||
				slices.ContainsFunc(now.GetProblems(), isOverdue)
			if now.GetLeader() != 0 && !isStuck {
				s.Steps.restart()
			}
		}
	})
	return func() { end(); asking.Wait() }
}
