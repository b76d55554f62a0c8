// Package store_test holds programs that use the store through each of its ports.
package store_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

// A store is a cluster of one server, as a gRPC client has founded it.
type store struct {
	*service.Service
	connection *grpc.ClientConn
	directory  string
}

func start() *store {
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	s, err := service.New(&service.Config{Server: server.Config{Directory: directory}})
	if err != nil {
		panic(err)
	}
	connection, err := grpc.NewClient(s.Address(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		panic(err)
	}
	founder := &api.Member{Id: 1, Incarnation: 1}
	if _, err := api.NewClusterClient(connection).Bootstrap(context.Background(),
		&api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{founder}}); err != nil {
		panic(err)
	}
	for try := true; try; { // until it leads
		_, err = api.NewKeyValueClient(connection).Get(context.Background(), &api.GetRequest{Key: "name"})
		try = false
		for _, detail := range status.Convert(err).Details() {
			if again, is := detail.(*errdetails.RetryInfo); is {
				time.Sleep(again.GetRetryDelay().AsDuration())
				try = true
			}
		}
	}
	return &store{s, connection, directory}
}

func (s *store) stop() {
	_ = s.connection.Close()
	_ = s.Close(context.Background())
	_ = os.RemoveAll(s.directory)
}

// A client in any other language does the same with the messages of driftless.proto.
func Example_grpc() {
	ctx := context.Background()
	s := start()
	defer s.stop()
	keys, cluster := api.NewKeyValueClient(s.connection), api.NewClusterClient(s.connection)

	session, err := keys.OpenSession(ctx, &api.OpenSessionRequest{})
	if err != nil {
		panic(err)
	}
	once := &api.PutRequest{Key: "name", Value: []byte("Ada"), Session: &api.Session{Id: session.Id, Sequence: 1}}
	for range 2 {
		stored, err := keys.Put(ctx, once)
		fmt.Println("put", stored.GetRevision(), err)
	}
	found, err := keys.Get(ctx, &api.GetRequest{Key: "name", Freshness: api.Freshness_LINEARIZABLE})
	fmt.Println("get", found.GetFound(), string(found.GetItem().GetValue()), err)
	swapped, err := keys.CompareAndSwap(ctx, &api.CompareAndSwapRequest{Key: "name", Expected: 7, Value: []byte("Grace")})
	fmt.Println("swap", swapped.GetSwapped(), swapped.GetRevision(), err)

	_, err = keys.Put(ctx, &api.PutRequest{Key: ""})
	for _, detail := range status.Convert(err).Details() {
		if info, is := detail.(*errdetails.ErrorInfo); is {
			fmt.Println("refused", status.Code(err), info.GetDomain(), info.GetReason())
		}
	}

	pipeline, err := keys.Pipeline(ctx)
	if err != nil {
		panic(err)
	}
	if err := pipeline.Send(&api.PipelineRequest{Questions: []*api.Question{
		{Number: 5, Request: &api.Question_Range{Range: &api.RangeRequest{Prefix: "na", Limit: 10}}},
	}}); err != nil {
		panic(err)
	}
	answered, err := pipeline.Recv()
	if err != nil {
		panic(err)
	}
	fmt.Println("pipeline", answered.Answers[0].Number, len(answered.Answers[0].GetRange().GetItems()))

	is, err := cluster.Status(ctx, &api.StatusRequest{})
	fmt.Println("status", is.GetCluster(), is.GetId(), is.GetRole(), is.GetLeader(), len(is.GetMembers()), is.GetSettled(), is.GetItems(), err)
	fit, err := grpc_health_v1.NewHealthClient(s.connection).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	fmt.Println("health", fit.GetStatus(), err)
	restored, err := copyOf(ctx, cluster)
	fmt.Println("restored", restored.GetRestored(), restored.GetPresent(), err)
	// Output:
	// put 1 <nil>
	// put 1 <nil>
	// get true Ada <nil>
	// swap false 1 <nil>
	// refused InvalidArgument driftless BAD_KEY
	// pipeline 5 1
	// status 1 1 leader 1 1 true 1 <nil>
	// health SERVING <nil>
	// restored 0 1 <nil>
}

// copyOf puts a backup of a cluster into the same cluster.
func copyOf(ctx context.Context, cluster api.ClusterClient) (*api.RestoreResponse, error) {
	backup, err := cluster.Backup(ctx, &api.BackupRequest{})
	if err != nil {
		return nil, err
	}
	restore, err := cluster.Restore(ctx)
	if err != nil {
		return nil, err
	}
	for {
		piece, err := backup.Recv()
		if errors.Is(err, io.EOF) {
			return restore.CloseAndRecv()
		}
		if err == nil {
			err = restore.Send(&api.RestoreRequest{Piece: piece.GetPiece()})
		}
		if err != nil {
			return nil, err
		}
	}
}
