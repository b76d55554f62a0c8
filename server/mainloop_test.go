package server

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAServerWhoseDiskFailsStopsAndSaysWhy(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		s := c.leader(ctx)
		s.disk.fail()
		_, err := s.server.Propose(ctx, []byte{1})
		cause := s.server.Wait()
		s.up = false
		var failed *wal.OperationError
		if err == nil || !errors.As(cause, &failed) || !errors.Is(cause, errPower) {
			return fmt.Errorf("a command was answered with %w, and the server ended with %w", err, cause)
		}
		return nil
	})
}
