package operator

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clusterview"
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
		taken, err := snapshotAt(ctx, s.Client, &now.Servers[i])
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
