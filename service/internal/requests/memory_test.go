package requests_test

import (
	"bytes"
	"context"
	"runtime"
	"testing"
	"time"
	"weak"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/storage/wal"
)

// startUnelected starts a cluster of one service, which has yet to elect itself.
func startUnelected(t *testing.T) *service.Service {
	t.Helper()
	leaks.Check(t)
	s, err := service.New(&service.Config{
		Events: 1, Server: server.Config{Directory: t.TempDir(), Storage: wal.Options{SegmentBytes: 1 << 22}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	self := raft.Member{ID: 1, Incarnation: 1}
	founders := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	if err := s.Server().Bootstrap(t.Context(), &raft.Identity{Cluster: 1, Self: self}, &founders); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestUnreadAnswersKeepNoValuesInMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := startUnelected(t)
	connection, err := grpc.NewClient("passthrough:///"+s.Address(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithInitialWindowSize(64<<10)) // the client reads no more than that by itself
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	idle, err := api.NewKeyValueClient(connection).Pipeline(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	values := fixtures.RequestsOf(s)
	patient := fixtures.ForwarderOf(s) // the server first has to elect itself
	var stored []weak.Pointer[byte]
	for i := range 40 {
		put := &api.PutRequest{Key: "key", Value: bytes.Repeat([]byte{byte(i)}, 256<<10)}
		if _, err := forwarding.Serve(t.Context(), patient, put, values.Put, forwarding.Member.Put); err != nil {
			t.Fatal(err)
		}
		read, err := values.Get(t.Context(), &api.GetRequest{Key: "key"})
		if err != nil {
			t.Fatal(err)
		}
		stored = append(stored, weak.Make(&read.GetItem().GetValue()[0]))
		var questions []*api.Question
		for _, freshness := range []api.Freshness{api.Freshness_LINEARIZABLE, api.Freshness_LEASE, api.Freshness_STALE} {
			questions = append(questions,
				&api.Question{Request: &api.Question_Get{Get: &api.GetRequest{Key: "key", Freshness: freshness}}},
				&api.Question{Request: &api.Question_Range{Range: &api.RangeRequest{Freshness: freshness}}})
		}
		if err := idle.Send(&api.PipelineRequest{Questions: questions}); err != nil {
			t.Fatal(err)
		}
	}
	held := len(stored)
	for end := time.Now().Add(time.Minute); held > 5 && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		runtime.GC()
		held = 0
		for _, value := range stored {
			if value.Value() != nil {
				held++
			}
		}
	}
	if held > 5 { // the last one, and those of the answers that were being sent
		t.Errorf("%d of %d values are in memory, and all but one were overwritten", held, len(stored))
	}
}
