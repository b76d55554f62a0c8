package keys

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
)

// An olderServer has several pages of keys, and not the service that lists them at one revision.
type olderServer struct {
	api.UnimplementedKeyValueServer
}

func (olderServer) Pipeline(stream api.KeyValue_PipelineServer) error {
	page := &api.Answer_Range{Range: &api.RangeResponse{Items: []*api.Item{{Key: "a"}}, More: true}}
	for {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		response := &api.PipelineResponse{Cluster: 7}
		for _, question := range request.GetQuestions() {
			response.Answers = append(response.Answers, &api.Answer{Number: question.GetNumber(), Response: page})
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}

func TestAnExportFromOlderServersAdvisesABackup(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	api.RegisterKeyValueServer(server, olderServer{})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	c := scripted.ClientOf(t, listener.Addr().String())
	for _, err = range pagesOf(t.Context(), cli.Streams{}, c, client.Range{}, false) {
		break
	}
	if want := "kv export --backup"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
