// Package scripted provides fake servers with prepared responses, for testing states in which a real server does not
// stay.
package scripted

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// ClientOf returns a client of one server, which is closed when the test ends.
func ClientOf(t *testing.T, at string) *client.Client {
	t.Helper()
	c, err := client.New(&client.Config{Servers: []string{at}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// A Restarted server is empty, and seems to restart after its first status request: later responses name another
// process.
type Restarted struct {
	api.UnimplementedClusterServer
	Statuses, Wanted atomic.Uint64
}

// Status implements [api.ClusterServer].
func (r *Restarted) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return &api.StatusResponse{Process: 40 + min(2, r.Statuses.Add(1))}, nil
}

// Bootstrap implements [api.ClusterServer].
func (r *Restarted) Bootstrap(_ context.Context, request *api.BootstrapRequest) (*api.BootstrapResponse, error) {
	r.Wanted.Store(request.GetProcess())
	return &api.BootstrapResponse{}, nil
}

// A Joining server has an identity in cluster 7, and no vote.
type Joining struct {
	api.UnimplementedClusterServer
	Last    uint64
	Cluster atomic.Uint64 // Cluster is the cluster that the server was asked to join.
	Joined  atomic.Bool
}

// Status implements [api.ClusterServer].
func (j *Joining) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return &api.StatusResponse{Cluster: 7, Id: 2, Incarnation: 1, Last: j.Last}, nil
}

// Join implements [api.ClusterServer].
func (j *Joining) Join(_ context.Context, request *api.JoinRequest) (*api.JoinResponse, error) {
	j.Joined.Store(true)
	j.Cluster.Store(request.GetCluster())
	return &api.JoinResponse{}, nil
}

// A Fixed server answers with one status, and refuses all other requests.
type Fixed struct {
	api.UnimplementedClusterServer
	Answer atomic.Pointer[api.StatusResponse]
}

// Status implements [api.ClusterServer].
func (f *Fixed) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return f.Answer.Load(), nil
}

// ServeFixed returns the address of the only member of a cluster, and a client of it.
func ServeFixed(t *testing.T, leader uint32) ([]string, *client.Client) {
	t.Helper()
	server := &Fixed{}
	servers := []string{Serve(t, server)}
	server.Answer.Store(&api.StatusResponse{
		Cluster: 7, Id: 1, Role: "follower", Leader: leader, Settled: true, Members: []*api.Member{{Id: 1, ClientAddress: servers[0]}},
	})
	c, err := client.New(&client.Config{Servers: servers})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return servers, c
}

// Serve serves a script until the test ends, and returns its address.
func Serve(t *testing.T, script api.ClusterServer) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	api.RegisterClusterServer(server, script)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}
