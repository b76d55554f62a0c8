package main

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A replacedLeader belongs to another cluster after each part of a restore.
type replacedLeader struct {
	api.UnimplementedClusterServer
	parts atomic.Uint64
}

func (l *replacedLeader) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return &api.StatusResponse{Cluster: 7 + l.parts.Load()}, nil
}

func (l *replacedLeader) Restore(stream grpc.ClientStreamingServer[api.RestoreRequest, api.RestoreResponse]) error {
	l.parts.Add(1)
	return stream.SendAndClose(&api.RestoreResponse{Restored: 1})
}

func TestARestoreEndsWhenAnotherClusterTakesAPart(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, leader := grpc.NewServer(), new(replacedLeader)
	api.RegisterClusterServer(server, leader)
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	c, err := client.New(&client.Config{Servers: []string{listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	backup := kv.New(1)
	for i := range 5 {
		command, _ := kv.Put(strconv.Itoa(i), make([]byte, kv.ValueBytesMax))
		backup.Apply(1, command)
	}
	restore := &keyRestore{targetCluster: &targetCluster{}}
	if err := restore.put(t.Context(), c, backup.View(), &restoreResult{}); !errors.Is(err, errClusterReplaced) || leader.parts.Load() != 2 {
		t.Errorf("after %d parts the restore ends with %v", leader.parts.Load(), err)
	}
}
