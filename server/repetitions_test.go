package server

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
)

func TestOnlyManyPausesInAShortWhileAreAProblem(t *testing.T) {
	for _, row := range []struct {
		pauses int
		apart  time.Duration
		want   bool
	}{
		{pausesMin - 1, electionTimeout / 2, false},
		{pausesMin, electionTimeout / 2, true},
		{pausesMin, 5 * electionTimeout, false},
	} {
		withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
			s := c.follower(ctx)
			for range row.pauses {
				s.pause()
				time.Sleep(5 * electionTimeout / 2)
				s.unpause()
				time.Sleep(row.apart)
			}
			isStarved := func(p problems.Problem) bool { return p.Kind == problems.Starved }
			if got := slices.ContainsFunc(hosting.ServerOf(s.server).Problems().Present(), isStarved); got != row.want {
				return fmt.Errorf("after %d pauses, %v apart: got %t, want %t", row.pauses, row.apart, got, row.want)
			}
			return nil
		})
	}
}
