package service_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// watchAt returns the first response of a watch at a server.
func watchAt(c *fixtures.Cluster, id raft.ID, r *api.WatchRequest) (*api.WatchResponse, error) {
	c.Helper()
	stream, err := api.NewKeyValueClient(c.Dial(id)).Watch(c.Context(), r)
	if err != nil {
		c.Fatal(err)
	}
	return stream.Recv()
}

func TestAWatchAfterARevisionThatTheStoreHasNotReachedIsRefused(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		put := &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "key"}}}
		last := askLeader(c, put).GetPut().GetRevision()
		for _, id := range []raft.ID{c.Leader(), c.Follower()} {
			at := "http://" + c.Services[id].Address() + "/v1/watch"
			for _, beyond := range []uint64{last + 1, 5000, 1<<64 - 2} {
				if _, err := watchAt(c, id, &api.WatchRequest{After: &beyond}); reasonIn(err) != "FORGOTTEN" {
					c.Errorf("server %d has reached revision %d, and a watch after %d ends with %v", id, last, beyond, err)
				}
				if status, answer := curl(c, "GET", fmt.Sprintf("%s?after=%d", at, beyond), ""); status != 410 || !strings.Contains(answer, `"FORGOTTEN"`) {
					c.Errorf("server %d has reached revision %d, and curl watches after %d: %d %s", id, last, beyond, status, answer)
				}
			}
			if first, err := watchAt(c, id, &api.WatchRequest{After: &last}); err != nil || first.GetRevision() != last {
				c.Errorf("a watch after the last change at server %d: %v, %v", id, first, err)
			}
		}
	})
}

func TestAWatchAtALaggingFollowerWaitsUntilItHasCaughtUp(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		c.Leader()
		behind := c.Follower()
		c.Kill(behind)
		put := &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "key", Value: make([]byte, 1<<10)}}}
		last := uint64(0)
		for range 200 {
			last = askLeader(c, put).GetPut().GetRevision()
		}
		c.Restart(behind)
		c.Until("the follower serves the watch", func() bool { // without a leader it is refused
			first, err := watchAt(c, behind, &api.WatchRequest{After: &last})
			if reason := reasonIn(err); err != nil && reason != "NO_LEADER" && reason != "LEADER_CHANGED" {
				c.Fatalf("a watch after the last change: %v", err)
			}
			return first.GetRevision() == last
		})
	})
}

func TestARequestForAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		put := &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "key", Value: []byte("value")}}}
		last := askLeader(c, put).GetPut().GetRevision()
		id := c.Leader()
		for cluster, reason := range map[uint64]string{0: "", 7: "", 8: "FORGOTTEN"} {
			if _, err := watchAt(c, id, &api.WatchRequest{After: &last, Cluster: cluster}); reasonIn(err) != reason {
				c.Errorf("a watch resumed from cluster %d: %v, want %q", cluster, err, reason)
			}
		}
		at := "http://" + c.Services[id].Address()
		for _, step := range []struct {
			method, path string
			status       int
			want         string
		}{
			{"PUT", "/v1/keys/key?cluster=0000000000000007", 200, `"revision"`},
			{"PUT", "/v1/keys/key?cluster=0000000000000008", 421, `"reason":"WRONG_CLUSTER"`},
			{"GET", "/v1/keys/key?cluster=8", 421, `"reason":"WRONG_CLUSTER"`},
			{"GET", "/v1/watch?after=1&cluster=8", 410, `"reason":"FORGOTTEN"`},
			{"GET", "/v1/keys?cluster=", 400, `"reason":"BAD_REQUEST"`},
			{"GET", "/v1/keys?cluster=mine", 400, `"reason":"BAD_REQUEST"`},
		} {
			if status, answer := curl(c, step.method, at+step.path, "value"); status != step.status || !strings.Contains(answer, step.want) {
				c.Errorf("%s %s: %d %s, want %d %s", step.method, step.path, status, answer, step.status, step.want)
			}
		}
	})
}

func TestARemovedServerRefusesWatches(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		put := &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "key"}}}
		last := askLeader(c, put).GetPut().GetRevision()
		removed := c.Follower()
		c.Until("the follower serves the watch", func() bool {
			_, err := watchAt(c, removed, &api.WatchRequest{After: &last})
			return err == nil
		})
		atLeader(c, func(s api.ClusterClient) error {
			_, err := s.Remove(c.Ctx, &api.RemoveRequest{Id: uint32(removed)})
			return err
		})
		c.Until("the server refuses the watch", func() bool {
			_, err := watchAt(c, removed, &api.WatchRequest{After: &last})
			return reasonIn(err) == "NO_LEADER"
		})
	})
}

func TestAServerThatWasRemovedWhileItWasDownSaysSo(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		askLeader(c, &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: "key"}}})
		removed := c.Follower()
		c.Until("it knows the others' addresses", func() bool {
			status, err := c.Services[removed].StatusAt(c.Ctx, "")
			return err == nil && !slices.ContainsFunc(status.GetMembers(), func(m *api.Member) bool { return m.GetClientAddress() == "" })
		})
		c.Kill(removed)
		atLeader(c, func(s api.ClusterClient) error {
			_, err := s.Remove(c.Ctx, &api.RemoveRequest{Id: uint32(removed)})
			return err
		})
		c.Restart(removed)
		c.Until("only that server says that it was removed", func() bool {
			for id, s := range c.Services {
				if status, err := s.StatusAt(c.Ctx, ""); err != nil || status.GetRemoved() != (id == removed) {
					return false
				}
			}
			return true
		})
	})
}
