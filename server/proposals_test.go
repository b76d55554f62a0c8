package server

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestAProposalIsAnsweredWithoutAMajority(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		if _, err := leader.server.Propose(ctx, []byte{1}); err != nil {
			return err
		}
		for _, s := range c.servers {
			if s != leader {
				s.crash()
			}
		}
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		_, err := leader.server.Propose(ctx, []byte{1})
		if refused, is := errors.AsType[*Error](err); !is || !refused.Unknown || ctx.Err() != nil {
			return fmt.Errorf("got %w, want an unknown outcome within a minute", err)
		}
		return nil
	})
}
