package service_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestReadsSeeWhatTheirModePromises(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader := c.Leader()
		survivor := c.Follower()
		writes, reads := api.NewKeyValueClient(c.Dial(leader)), api.NewKeyValueClient(c.Dial(survivor))
		const boundMs = 5
		read := func(freshness api.Freshness, staleMs uint32) (string, error) {
			answer, err := reads.Get(c.Ctx, &api.GetRequest{Key: "key", Freshness: freshness, StalenessMaxMs: staleMs})
			return string(answer.GetItem().GetValue()), err
		}
		for i := range 50 {
			value := fmt.Sprint(i)
			if _, err := writes.Put(c.Ctx, &api.PutRequest{Key: "key", Value: []byte(value)}); err != nil {
				c.Fatal(err)
			}
			written := time.Now()
			c.Until("the bound is over", func() bool { return time.Since(written) > boundMs*time.Millisecond })
			if got, err := read(api.Freshness_STALE, boundMs); err != nil || got != value {
				c.Errorf("%q, %d ms after %q was acknowledged, %v", got, boundMs, value, err)
			}
			for _, freshness := range []api.Freshness{api.Freshness_LINEARIZABLE, api.Freshness_LEASE} {
				if got, err := read(freshness, 0); err != nil || got != value {
					c.Errorf("%v: %q after %q was acknowledged, %v", freshness, got, value, err)
				}
			}
		}
		for id := range c.Services {
			if id != survivor {
				c.Kill(id)
			}
		}
		if got, err := read(api.Freshness_STALE, 0); err != nil || got != "49" {
			c.Errorf("without a leader a stale read gets %q, %v", got, err)
		}
		c.Until("a read that needs the leader is refused", func() bool {
			_, err := read(api.Freshness_STALE, boundMs)
			return reasonIn(err) == "NO_LEADER"
		})
	})
}

func TestReadsAreServedByLeaseUnlessAVoterHasAShorterElectionTimeout(t *testing.T) {
	t.Parallel()
	for name, shorter := range map[string]bool{"all alike": false, "one shorter": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log logBuffer
			adapt := func(id raft.ID, config *service.Config) {
				config.Server.LeaseReads, config.Server.TrustVMClock = true, true
				config.Server.Logger = slog.New(slog.NewTextHandler(&log, nil))
				config.Server.ElectionTimeout = 2 * time.Second
				if shorter && id == 3 {
					config.Server.ElectionTimeout /= 2
				}
			}
			fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
				atLeader(c, func(s api.ClusterClient) error {
					_, err := s.Transfer(c.Ctx, &api.TransferRequest{To: 1})
					return err
				})
				c.Until("the leader has reached server 3, and so knows its timeouts", func() bool {
					status, err := c.Services[1].Server().Status(c.Ctx)
					return err == nil && slices.ContainsFunc(status.Members, func(m server.MemberStatus) bool { return m.ID == 3 && m.Match > 0 })
				})
				values := api.NewKeyValueClient(c.Dial(1))
				var served bool
				// Until the leader has a lease, it serves such reads like linearizable ones, and has nothing to warn of.
				c.Until("the leader has had a lease during a read", func() bool {
					if _, err := values.Get(c.Ctx, &api.GetRequest{Key: "key", Freshness: api.Freshness_LEASE}); err != nil {
						c.Fatal(err)
					}
					figures, err := c.Services[1].Server().Metrics(c.Ctx)
					if err != nil || figures.Role != raft.Leader {
						c.Fatalf("server 1 is a %v, %v", figures.Role, err)
					}
					served = figures.ReadTimes[raft.Lease] != (server.Durations{})
					return served || strings.Contains(log.String(), "no read is served by lease")
				})
				if served == shorter {
					c.Errorf("reads were served by lease: %v", served)
				}
				if said := strings.Count(log.String(), "no read is served by lease"); (said == 1) != shorter {
					c.Errorf("the log says %d times that no read is served by lease", said)
				}
			})
		})
	}
}
