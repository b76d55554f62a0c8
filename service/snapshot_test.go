package service_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// The cluster's invariants compare the stores and their sessions at the end.
func TestStoresAreEqualAfterASnapshotUnderLoadAndARestart(t *testing.T) {
	t.Parallel()
	fixtures.WithServices(t, 3, nil, func(c *fixtures.Cluster) {
		c.DelayMessages()
		c.Start()
		c.Bootstrap(memcluster.ID)
		session := askLeader(c, &api.Question{Request: &api.Question_OpenSession{OpenSession: &api.OpenSessionRequest{}}}).GetOpenSession().GetId()
		askLeader(c, &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "key", Session: &api.Session{Id: session, Sequence: 1}}}})
		values, restarted := api.NewKeyValueClient(c.Dial(c.Leader())), c.Follower()
		ctx, stop := context.WithCancel(c.Ctx)
		var writers sync.WaitGroup
		defer writers.Wait()
		defer stop()
		for writer := range 8 {
			writers.Go(func() {
				for i := 0; ctx.Err() == nil; i++ {
					_, _ = values.Put(ctx, &api.PutRequest{Key: fmt.Sprint(writer, "/", i)}) // any outcome will do
				}
			})
		}
		c.Until("it has taken a snapshot under load", func() bool {
			snapshot, err := c.Services[restarted].Cluster().Snapshot(c.Ctx, &api.SnapshotRequest{})
			return err == nil && snapshot.GetIndex() > 200
		})
		stop()
		writers.Wait()
		c.Restart(restarted)
		c.Until("it has caught up", func() bool {
			return c.Services[restarted].Server().Read(c.Ctx, raft.Linearizable, func() {}) == nil
		})
	})
}
