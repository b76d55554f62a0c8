package operator

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A connector is [client.Client.At] or [client.Client.Member].
type connector func(address string) (grpc.ClientConnInterface, error)

// StatusAt asks one server, for at most [clusterview.StatusTimeout].
func StatusAt(ctx context.Context, connect connector, address string) (*api.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterview.StatusTimeout)
	defer cancel()
	return requestStatus(ctx, connect, address)
}

// AwaitStatus asks one server, and waits for it if it is just starting.
func AwaitStatus(ctx context.Context, c *client.Client, address string) (*api.StatusResponse, error) {
	return requestStatus(ctx, c.At, address, grpc.WaitForReady(true))
}

func requestStatus(ctx context.Context, connect connector, address string, options ...grpc.CallOption) (*api.StatusResponse, error) {
	connection, err := connect(address)
	if err != nil {
		return nil, err
	}
	answer, err := api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{}, options...)
	return answer, explainHandshake(err)
}

// StatusOfEach requests the status of servers concurrently, and returns a response or nil for each. If suffices is not
// nil, StatusOfEach stops waiting as soon as suffices returns true for a response.
func StatusOfEach(ctx context.Context, c *client.Client, addresses []string, suffices func(*api.StatusResponse) bool) []*api.StatusResponse {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make([]*api.StatusResponse, len(addresses))
	var tasks sync.WaitGroup
	for i, address := range addresses {
		tasks.Go(func() {
			answers[i], _ = StatusAt(ctx, c.At, address)
			if suffices != nil && suffices(answers[i]) {
				cancel()
			}
		})
	}
	tasks.Wait()
	return answers
}

// Poll asks the given servers and their cluster's other members: see [clusterview.Poll].
func Poll(ctx context.Context, c *client.Client, servers []string, patient bool) clusterview.Replies {
	ask := func(connect connector) clusterview.Asker {
		return func(ctx context.Context, address string) (*api.StatusResponse, error) {
			begun := time.Now()
			answer, err := requestStatus(ctx, connect, address)
			if err != nil && ctx.Err() == nil && time.Since(begun) > clusterview.StatusTimeout/2 {
				// The connection was not refused outright, but an attempt has timed out.
				return requestStatus(ctx, connect, address, grpc.WaitForReady(true))
			}
			return answer, err
		}
	}
	return clusterview.Poll(ctx, clusterview.Query{Given: servers, AskGiven: ask(c.At), AskMember: ask(c.Member), Patient: patient})
}

// StatusOf returns the status of the cluster that the given servers belong to.
func StatusOf(ctx context.Context, c *client.Client, servers []string) (*clusterview.Status, error) {
	return Poll(ctx, c, servers, false).Status()
}

// UntilBootstrapped repeats a request while all servers are empty, unless the context has a deadline. Without a
// deadline, the client itself waits only a minute for a cluster. But a command without a deadline either has a timeout
// for each step, or is meant to wait forever.
func UntilBootstrapped(ctx context.Context, request func() error) error {
	for {
		err := request()
		refused, is := errors.AsType[*client.Error](err)
		if _, limited := ctx.Deadline(); limited || !is || refused.Reason != protocol.NoCluster || refused.Unknown ||
			!environment.Sleep(ctx, formation.RoundPause) {
			return err
		}
	}
}
