package service

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// An upload is the stream of a backup that is there.
type upload struct {
	grpc.ServerStream
	ctx context.Context
}

func (u upload) Context() context.Context { return u.ctx }

func TestARestoreWaitsWhileTooManyCommandsArePending(t *testing.T) {
	t.Parallel()
	s := single(t)
	values := s.cluster.values
	if _, err := serveOrForward(t.Context(), &httpGateway{values: values, connections: s.connections, started: time.Now()}, &api.PutRequest{Key: "key"}, values.Put, memberClient.Put); err != nil {
		t.Fatal(err)
	}
	backup := kv.New(1)
	put, err := kv.Put("another key", nil)
	if err != nil {
		t.Fatal(err)
	}
	backup.Apply(1, put)
	values.pending.Add(pendingBytesMax)
	time.AfterFunc(500*time.Millisecond, func() { values.pending.Add(-pendingBytesMax) })
	if r, err := s.cluster.restore(upload{ctx: t.Context()}, backup.View(), nil); err != nil || r.GetRestored() != 1 {
		t.Errorf("%v, %v", r, err)
	}
}
