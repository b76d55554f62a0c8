package main

import (
	"context"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

// A lateServer is empty, and calls a function before it answers.
type lateServer struct {
	api.UnimplementedClusterServer
	meanwhile func()
}

func (l *lateServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	l.meanwhile()
	return &api.StatusResponse{}, nil
}

func TestARepeatedBootstrapSeesAnElectionWhileItWaitedForAnEmptyServer(t *testing.T) {
	t.Parallel()
	u, member := newUser(t), &fixedServer{}
	member.status.Store(&api.StatusResponse{Cluster: 7})
	wiped := &lateServer{meanwhile: func() { member.status.Store(&api.StatusResponse{Cluster: 7, Term: 1}) }}
	servers := []serverAddress{{id: 1, address: u.serveScripted(member)}, {id: 2, address: u.serveScripted(wiped)}}
	c, err := client.New(&client.Config{Servers: []string{servers[0].address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if now, err := currentStatuses(t.Context(), c, servers); err != nil || now[0].GetTerm() != 1 {
		t.Errorf("got %v, %v", now, err)
	}
}
