package client

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/driftless-raft/driftless/api"
)

func TestAServerWithNoStreamLeftForAProbeIsNotTakenForSilent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		fake := &fakeServer{fake: f, address: "a", listener: bufconn.Listen(16 << 10), watch: quietWatch}
		f.servers["a"] = fake
		narrow := grpc.NewServer(grpc.MaxConcurrentStreams(1))
		api.RegisterKeyValueServer(narrow, fake)
		go narrow.Serve(fake.listener)
		defer narrow.Stop()

		s := f.serverOf(f.client("a"), "a")
		ctx, cancel := context.WithCancel(f.ctx)
		defer cancel()
		if _, err := api.NewKeyValueClient(s.connection).Watch(ctx, &api.WatchRequest{}); err != nil {
			t.Fatal(err)
		}
		defer s.onSilence(cancel)()
		time.Sleep(2 * leaveAfterIntervals * silenceInterval)
		if err := ctx.Err(); err != nil {
			t.Errorf("got %v, want a watch that goes on", err)
		}
	})
}
