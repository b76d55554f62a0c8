package client_test

import (
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// A refusing server ends watches with a reason. One that was removed from the cluster, but still has the changes, first
// sends its revision.
type refusing struct {
	api.UnimplementedKeyValueServer
	reason  string
	removed bool
}

func (r *refusing) Watch(request *api.WatchRequest, stream grpc.ServerStreamingServer[api.WatchResponse]) error {
	if r.removed {
		if err := stream.Send(&api.WatchResponse{Revision: request.GetAfter()}); err != nil {
			return err
		}
	}
	refusal, err := status.New(codes.Unavailable, r.reason).WithDetails(&errdetails.ErrorInfo{Domain: "driftless", Reason: r.reason})
	if err == nil && r.removed {
		refusal, err = refusal.WithDetails(&errdetails.RetryInfo{RetryDelay: durationpb.New(time.Millisecond)})
	}
	if err != nil {
		return err
	}
	return refusal.Err()
}

func TestAWatchOfAPrefixThatIsNotUTF8IsRefused(t *testing.T) {
	t.Parallel()
	c := newClient(t, &client.Config{Servers: []string{serve(t, func(*grpc.Server, string) {})}})
	reasons := ""
	for _, err := range c.Watch(t.Context(), "é"[:1], 0) {
		reasons += reasonOf(err)
	}
	if reasons != "BAD_KEY" {
		t.Errorf("the watch has ended with %q", reasons)
	}
}

func TestAWatchOfAnEmptyKeyIsRefused(t *testing.T) {
	t.Parallel()
	c := newClient(t, &client.Config{Servers: []string{serve(t, func(*grpc.Server, string) {})}})
	got := ""
	for _, err := range c.WatchKey(t.Context(), "", 0) {
		got += reasonOf(err)
	}
	if got != "BAD_KEY" {
		t.Errorf("got %q, want BAD_KEY", got)
	}
}

func TestAWatchWithForgottenChangesEndsAlthoughARemovedServerHasThem(t *testing.T) {
	t.Parallel()
	var addresses []string
	for _, server := range []*refusing{{reason: "FORGOTTEN"}, {reason: "FORGOTTEN"}, {reason: "NO_LEADER", removed: true}} {
		addresses = append(addresses, serve(t, func(s *grpc.Server, _ string) { api.RegisterKeyValueServer(s, server) }))
	}
	c := newClient(t, &client.Config{Servers: addresses})
	ended := make(chan error, 1)
	go func() {
		for _, err := range c.Watch(t.Context(), "", 7) {
			ended <- err
		}
	}()
	select {
	case err := <-ended:
		if reasonOf(err) != "FORGOTTEN" {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("the watch neither ends nor fails")
	}
}
