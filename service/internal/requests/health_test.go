package requests_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

type healthStream = samples.RecordedStream[struct{}, grpc_health_v1.HealthCheckResponse]

func TestAWatcherOfHealthGetsEachChangeOnceUntilTheServerStops(t *testing.T) {
	fixtures.WithCluster(t, 2, nil, func(c *fixtures.Cluster) {
		id := c.Follower()
		health := fixtures.RequestsOf(c.Services[id]).Health()
		s := samples.RecordStream(c.Ctx, func(s *healthStream) error { return health.Watch(nil, s) })
		time.Sleep(3 * requests.HealthInterval)
		fixtures.IsolateUntilLeaderless(c, id)
		c.Kill(id)
		synctest.Wait()
		var got []string
		for _, response := range s.Sent {
			got = append(got, response.GetStatus().String())
		}
		if fmt.Sprint(got) != "[SERVING NOT_SERVING]" || s.Outcome() != "STOPPED" {
			c.Errorf("got %v and %s", got, s.Outcome())
		}
	})
}

func TestAWatchOfHealthEndsWithItsClient(t *testing.T) {
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		c.Start()
		health := fixtures.RequestsOf(c.Services[1]).Health()
		broken := samples.RecordStream(c.Ctx, func(s *healthStream) error { s.SendErr = errors.New("broken"); return health.Watch(nil, s) })
		gone := samples.RecordStream(c.Ctx, func(s *healthStream) error { s.Cancel(); return health.Watch(nil, s) })
		if broken.Outcome() != "broken" || gone.Outcome() != "context canceled" || len(gone.Sent) > 0 {
			c.Errorf("got %s, and %s after %v", broken.Outcome(), gone.Outcome(), gone.Sent)
		}
	})
}
