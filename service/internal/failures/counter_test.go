package failures_test

import (
	"context"
	"maps"
	"net/http"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// expectFailedAnswers compares what the summaries of all servers count, by reason.
func expectFailedAnswers(c *fixtures.Cluster, want map[string]uint32) {
	c.Helper()
	time.Sleep(4 * time.Second)
	got := map[string]uint32{}
	for _, s := range c.Services {
		expect.Success(c, hosting.ServerOf(s.Server()).Recording(time.Hour, nil, func(_ string, content []byte) error {
			for summary := range recording.Decode(content) {
				for _, sign := range summary.Signs {
					if sign.Kind == recording.FailedAnswer {
						got[sign.Reason] += sign.Count
					}
				}
			}
			return nil
		}))
	}
	if !maps.Equal(got, want) {
		c.Errorf("got %v, want %v", got, want)
	}
}

func TestAFailedAnswerIsCountedOnEachWayOut(t *testing.T) {
	for name, ask := range map[string]func(*fixtures.Cluster){
		"call": func(c *fixtures.Cluster) {
			_, _ = api.NewKeyValueClient(c.Dial(1)).Get(c.Ctx, &api.GetRequest{Key: "k"})
		},
		"stream": func(c *fixtures.Cluster) {
			list, err := api.NewCoordinationClient(c.Dial(1)).List(c.Ctx, &api.RangeRequest{})
			expect.Success(c, err)
			_, _ = list.Recv()
		},
		"pipeline": func(c *fixtures.Cluster) {
			pipeline, err := api.NewKeyValueClient(c.Dial(1)).Pipeline(c.Ctx)
			expect.Success(c, err)
			put := &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "k"}}}
			expect.Success(c, pipeline.Send(&api.PipelineRequest{Questions: []*api.Question{put}}))
			_, _ = pipeline.Recv()
		},
		"HTTP": func(c *fixtures.Cluster) { fixtures.ServeHTTP(c.T, c.Services[1], http.MethodPut, "/v1/keys/k", "") },
		"HTTP lines": func(c *fixtures.Cluster) {
			fixtures.ServeHTTP(c.T, c.Services[1], http.MethodGet, "/v1/list?follow", "")
		},
		"in process": func(c *fixtures.Cluster) { _ = c.Services[1].Barrier(fixtures.WithTimeout(c, 1010*time.Millisecond)) },
	} {
		t.Run(name, func(t *testing.T) {
			fixtures.WithCluster(t, 2, fixtures.WithRecorder, func(c *fixtures.Cluster) {
				fixtures.IsolateUntilLeaderless(c, 1)
				ask(c)
				expectFailedAnswers(c, map[string]uint32{protocol.NoLeader: 1})
			})
		})
	}
}

func TestAForwardedFailureIsCountedOnce(t *testing.T) {
	withQuota := func(_ raft.ID, c *service.Config) { c.Server.JournalBytes, c.QuotaBytes = 0, 1 }
	fixtures.WithCluster(t, 2, withQuota, func(c *fixtures.Cluster) {
		fixtures.ServeHTTP(c.T, c.Services[c.Follower()], http.MethodPut, "/v1/keys/k", "value")
		expectFailedAnswers(c, map[string]uint32{protocol.QuotaExceeded: 1})
	})
}

func TestARedirectAMissingKeyAndTheEndOfAWatchAreNoFailures(t *testing.T) {
	fixtures.WithCluster(t, 2, fixtures.WithRecorder, func(c *fixtures.Cluster) {
		time.Sleep(time.Second)
		follower := api.NewKeyValueClient(c.Dial(c.Follower()))
		_, _ = follower.Put(c.Ctx, &api.PutRequest{Key: "k"})
		for _, id := range []raft.ID{c.Follower(), 9} {
			chosen := metadata.AppendToOutgoingContext(c.Ctx, protocol.ForMetadata, memhosts.Address(id))
			_, _ = follower.Put(chosen, &api.PutRequest{Key: "k"})
		}
		fixtures.ServeHTTP(c.T, c.Services[1], http.MethodGet, "/v1/keys/k", "")
		ctx, cancel := context.WithCancel(c.Ctx)
		expect.Success(c, expect.ErrOf(follower.Watch(ctx, &api.WatchRequest{})))
		time.Sleep(time.Second)
		cancel()
		expectFailedAnswers(c, nil)
	})
}

func withSwappedAddresses(id raft.ID, c *service.Config) {
	c.Server.JournalBytes, c.Server.ClientAddress = 0, memhosts.Address(3-id)
}

func TestARedirectToTheAddressThatWasDialledIsAFailure(t *testing.T) {
	fixtures.WithCluster(t, 2, withSwappedAddresses, func(c *fixtures.Cluster) {
		time.Sleep(3 * time.Second)
		_, _ = api.NewKeyValueClient(c.Dial(c.Follower())).Put(c.Ctx, &api.PutRequest{Key: "k"})
		expectFailedAnswers(c, map[string]uint32{protocol.NotLeader: 1})
	})
}

func TestALeadersAddressThatLeadsToAFollowerIsRecorded(t *testing.T) {
	fixtures.WithCluster(t, 2, withSwappedAddresses, func(c *fixtures.Cluster) {
		follower := c.Services[c.Follower()]
		fixtures.ServeHTTP(c.T, follower, http.MethodPut, "/v1/keys/k", "")
		if got := fixtures.CountedRefusals(c, follower); got[recording.NotForwarded] == 0 {
			c.Errorf("got %v, want requests that were not forwarded", got)
		}
	})
}
