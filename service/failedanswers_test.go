package service

import (
	"context"
	"maps"
	"net/http"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
)

// expectFailedAnswers compares what the summaries of all servers count, by reason.
func expectFailedAnswers(c *VirtualCluster, want map[string]uint32) {
	c.Helper()
	time.Sleep(2 * monitorInterval)
	got := map[string]uint32{}
	for _, s := range c.Services {
		mustSucceed(c, s.cluster.host.owned.Recording(time.Hour, nil, func(_ string, content []byte) error {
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
	for name, ask := range map[string]func(*VirtualCluster){
		"call": func(c *VirtualCluster) { _, _ = api.NewKeyValueClient(c.Dial(1)).Get(c.Ctx, &api.GetRequest{Key: "k"}) },
		"stream": func(c *VirtualCluster) {
			list, err := api.NewCoordinationClient(c.Dial(1)).List(c.Ctx, &api.RangeRequest{})
			mustSucceed(c, err)
			_, _ = list.Recv()
		},
		"pipeline": func(c *VirtualCluster) {
			pipeline, err := api.NewKeyValueClient(c.Dial(1)).Pipeline(c.Ctx)
			mustSucceed(c, err)
			put := &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "k"}}}
			mustSucceed(c, pipeline.Send(&api.PipelineRequest{Questions: []*api.Question{put}}))
			_, _ = pipeline.Recv()
		},
		"HTTP":       func(c *VirtualCluster) { serveHTTP(c.T, c.Services[1], http.MethodPut, "/v1/keys/k", "") },
		"HTTP lines": func(c *VirtualCluster) { serveHTTP(c.T, c.Services[1], http.MethodGet, "/v1/list?follow", "") },
		"in process": func(c *VirtualCluster) { _ = c.Services[1].Barrier(withTimeout(c, 1010*time.Millisecond)) },
	} {
		t.Run(name, func(t *testing.T) {
			WithCluster(t, 2, withRecorder, func(c *VirtualCluster) {
				isolateUntilLeaderless(c, 1)
				ask(c)
				expectFailedAnswers(c, map[string]uint32{protocol.NoLeader: 1})
			})
		})
	}
}

func TestAForwardedFailureIsCountedOnce(t *testing.T) {
	withQuota := func(_ raft.ID, c *Config) { c.Server.JournalBytes, c.QuotaBytes = 0, 1 }
	WithCluster(t, 2, withQuota, func(c *VirtualCluster) {
		serveHTTP(c.T, c.Services[c.Follower()], http.MethodPut, "/v1/keys/k", "value")
		expectFailedAnswers(c, map[string]uint32{protocol.QuotaExceeded: 1})
	})
}

func TestARedirectAMissingKeyAndTheEndOfAWatchAreNoFailures(t *testing.T) {
	WithCluster(t, 2, withRecorder, func(c *VirtualCluster) {
		time.Sleep(time.Second)
		follower := api.NewKeyValueClient(c.Dial(c.Follower()))
		_, _ = follower.Put(c.Ctx, &api.PutRequest{Key: "k"})
		for _, id := range []raft.ID{c.Follower(), 9} {
			chosen := metadata.AppendToOutgoingContext(c.Ctx, protocol.ForMetadata, memhosts.Address(id))
			_, _ = follower.Put(chosen, &api.PutRequest{Key: "k"})
		}
		serveHTTP(c.T, c.Services[1], http.MethodGet, "/v1/keys/k", "")
		ctx, cancel := context.WithCancel(c.Ctx)
		mustSucceed(c, errOf(follower.Watch(ctx, &api.WatchRequest{})))
		time.Sleep(time.Second)
		cancel()
		expectFailedAnswers(c, nil)
	})
}

func withSwappedAddresses(id raft.ID, c *Config) {
	c.Server.JournalBytes, c.Server.ClientAddress = 0, memhosts.Address(3-id)
}

func TestARedirectToTheAddressThatWasDialledIsAFailure(t *testing.T) {
	WithCluster(t, 2, withSwappedAddresses, func(c *VirtualCluster) {
		time.Sleep(3 * time.Second)
		_, _ = api.NewKeyValueClient(c.Dial(c.Follower())).Put(c.Ctx, &api.PutRequest{Key: "k"})
		expectFailedAnswers(c, map[string]uint32{protocol.NotLeader: 1})
	})
}

func TestALeadersAddressThatLeadsToAFollowerIsRecorded(t *testing.T) {
	WithCluster(t, 2, withSwappedAddresses, func(c *VirtualCluster) {
		follower := c.Services[c.Follower()]
		serveHTTP(c.T, follower, http.MethodPut, "/v1/keys/k", "")
		if got := countedRefusals(c, follower.cluster.host); got[recording.NotForwarded] == 0 {
			c.Errorf("got %v, want requests that were not forwarded", got)
		}
	})
}
