package service_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// putWithTrailers puts a key as a client does that knows only gRPC, and returns the trailers.
func putWithTrailers(t *testing.T, to *grpc.ClientConn, pairs ...string) (reason, leader string) {
	t.Helper()
	var trailers metadata.MD
	_, err := api.NewKeyValueClient(to).Put(metadata.AppendToOutgoingContext(t.Context(), pairs...), &api.PutRequest{Key: "key"}, grpc.Trailer(&trailers))
	if reason = strings.Join(trailers.Get("driftless-reason"), ","); (reason == "") != (err == nil) {
		t.Errorf("the error is %v, and the reason %q", err, reason)
	}
	return reason, strings.Join(trailers.Get("driftless-leader"), ",")
}

func TestOnlyARefusalHasTrailersWithTheReasonAndTheLeader(t *testing.T) {
	fixtures.WithCluster(t, 2, nil, func(c *fixtures.Cluster) {
		follower := c.Dial(c.Follower())
		if reason, leader := putWithTrailers(c.T, follower); reason != "NOT_LEADER" || leader != memhosts.Address(c.Leader()) {
			c.Errorf("a follower refuses with %q and names %q", reason, leader)
		}
		watch, err := api.NewKeyValueClient(follower).Watch(c.Ctx, &api.WatchRequest{Cluster: 99})
		if err != nil {
			c.Fatal(err)
		}
		if _, err := watch.Recv(); strings.Join(watch.Trailer().Get("driftless-reason"), ",") != "FORGOTTEN" {
			c.Errorf("a watch ended with %v and the trailers %v", err, watch.Trailer())
		}
		pipeline, err := api.NewKeyValueClient(follower).Pipeline(c.Ctx)
		if err != nil {
			c.Fatal(err)
		}
		pipeline.CloseSend()
		if _, err := pipeline.Recv(); len(pipeline.Trailer().Get("driftless-reason")) > 0 {
			c.Errorf("a pipeline ended with %v and the trailers %v", err, pipeline.Trailer())
		}
	})
}

func TestEveryServerTakesARequestForTheLeader(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		for id := range c.Services {
			to := c.Dial(id)
			c.Until("a write succeeds", func() bool {
				reason, _ := putWithTrailers(c.T, to, "driftless-for", "leader")
				return reason == ""
			})
		}
	})
}
