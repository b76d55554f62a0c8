package service

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"
)

type healthStream = recordedStream[struct{}, grpc_health_v1.HealthCheckResponse]

func TestAWatcherOfHealthGetsEachChangeOnceUntilTheServerStops(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		id := c.Follower()
		health := &healthServer{host: c.Services[id].cluster.host}
		s := recordStream(c, func(s *healthStream) error { return health.Watch(nil, s) })
		time.Sleep(3 * healthInterval)
		isolateUntilLeaderless(c, id)
		c.Kill(id)
		synctest.Wait()
		var got []string
		for _, response := range s.sent {
			got = append(got, response.GetStatus().String())
		}
		if fmt.Sprint(got) != "[SERVING NOT_SERVING]" || s.outcome() != "STOPPED" {
			c.Errorf("got %v and %s", got, s.outcome())
		}
	})
}

func TestAWatchOfHealthEndsWithItsClient(t *testing.T) {
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		c.Start()
		health := &healthServer{host: c.Services[1].cluster.host}
		broken := recordStream(c, func(s *healthStream) error { s.sendErr = errors.New("broken"); return health.Watch(nil, s) })
		gone := recordStream(c, func(s *healthStream) error { s.cancel(); return health.Watch(nil, s) })
		if broken.outcome() != "broken" || gone.outcome() != "context canceled" || len(gone.sent) > 0 {
			c.Errorf("got %s, and %s after %v", broken.outcome(), gone.outcome(), gone.sent)
		}
	})
}
