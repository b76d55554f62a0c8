package client_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// A suspended server accepts requests, and answers none.
type suspended struct {
	api.UnimplementedKeyValueServer
}

func (suspended) Pipeline(stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]) error {
	<-stream.Context().Done()
	return stream.Context().Err()
}

// A newLeader leads in its place, and answers all puts.
type newLeader struct {
	api.UnimplementedKeyValueServer
	api.UnimplementedClusterServer
	address string
	asked   atomic.Int32 // for its status
}

func (l *newLeader) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	l.asked.Add(1)
	return &api.StatusResponse{Leader: 2, Members: []*api.Member{{Id: 1, ClientAddress: "elsewhere"}, {Id: 2, ClientAddress: l.address}}}, nil
}

func (*newLeader) Pipeline(stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]) error {
	for {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		response := &api.PipelineResponse{}
		for _, q := range request.GetQuestions() {
			answer := &api.Answer{Number: q.GetNumber(), Response: &api.Answer_Put{Put: &api.PutResponse{Revision: 7}}}
			if q.GetOpenSession() != nil {
				answer.Response = &api.Answer_OpenSession{OpenSession: &api.OpenSessionResponse{Id: 1}}
			}
			response.Answers = append(response.Answers, answer)
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}

// serve runs a gRPC server until the test ends, and returns its address.
func serve(t *testing.T, register func(*grpc.Server, string)) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	register(s, listener.Addr().String())
	go func() { _ = s.Serve(listener) }()
	t.Cleanup(s.Stop)
	return listener.Addr().String()
}

func TestAClientOfASuspendedLeaderAsksAnotherServerForTheNewOne(t *testing.T) {
	var next newLeader
	leader := serve(t, func(s *grpc.Server, address string) {
		next.address = address
		api.RegisterKeyValueServer(s, &next)
		api.RegisterClusterServer(s, &next)
	})
	silent := serve(t, func(s *grpc.Server, _ string) { api.RegisterKeyValueServer(s, suspended{}) })
	c := newClient(t, &client.Config{Servers: []string{leader, silent}}) // the last is tried first
	if revision, err := c.Put(t.Context(), "key", nil); err != nil || revision != 7 {
		t.Fatalf("revision %d, %v", revision, err)
	}
	if next.asked.Load() == 0 {
		t.Error("the client has waited for the timeout")
	}
}
