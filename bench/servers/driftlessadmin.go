package servers

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/driftless-raft/driftless/api"
)

// retryPause is between two tries of what has failed.
const retryPause = 5 * time.Millisecond

// withFastReconnect has gRPC wait for a server as long as it takes to start, and connect as soon as it has.
func withFastReconnect() grpc.DialOption {
	pause := backoff.Config{BaseDelay: retryPause, Multiplier: 1, MaxDelay: retryPause}
	return grpc.WithConnectParams(grpc.ConnectParams{Backoff: pause, MinConnectTimeout: startMost})
}

func connectOnce(address string) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()), withFastReconnect())
}

// eachDriftless asks all of our servers at the same time what operators ask.
func eachDriftless(addresses []string, ask func(address string, server api.ClusterClient) error) error {
	failures := make([]error, len(addresses))
	var tasks sync.WaitGroup
	for i, address := range addresses {
		tasks.Go(func() {
			connection, err := connectOnce(address)
			if err == nil {
				err = errors.Join(ask(address, api.NewClusterClient(connection)), connection.Close())
			}
			failures[i] = err
		})
	}
	tasks.Wait()
	return errors.Join(failures...)
}

// leaderOfDriftless is the address of the server that leads.
func leaderOfDriftless(addresses []string) (string, error) {
	leaders := make(chan string, len(addresses))
	err := eachDriftless(addresses, func(address string, server api.ClusterClient) error {
		status, err := server.Status(context.Background(), &api.StatusRequest{})
		if status.GetRole() == "leader" {
			leaders <- address
		}
		return err
	})
	select {
	case leader := <-leaders:
		return leader, nil
	default:
		return "", errors.Join(err, errors.New("driftless has no leader"))
	}
}

// snapshotsOfDriftless has all servers save their state and cut their logs, which they do at about the same
// time also by themselves, since their logs are equal.
func snapshotsOfDriftless(ctx context.Context, addresses []string) error {
	return eachDriftless(addresses, func(_ string, server api.ClusterClient) error {
		_, err := server.Snapshot(ctx, &api.SnapshotRequest{})
		return err
	})
}
