package service_test

import (
	"bytes"
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// requestFor returns a context for requests that other servers forward to a server.
func (c cluster) requestFor(server raft.ID) context.Context {
	return metadata.AppendToOutgoingContext(c.Context(), "driftless-for", c.Services[server].Address())
}

func TestAFollowerForwardsRequestsForAnotherServerOnce(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	leader, follower := c.Leader(), c.Follower()
	other := 1 + 2 + 3 - leader - follower
	values, operators := api.NewKeyValueClient(c.Dial(follower)), api.NewClusterClient(c.Dial(follower))
	for _, ask := range []struct {
		what   string
		ctx    context.Context
		key    string
		reason string
	}{
		{"without an address", t.Context(), "key", "NOT_LEADER"},
		{"for the follower itself", c.requestFor(follower), "key", "NOT_LEADER"},
		{"for another follower", c.requestFor(other), "key", "NOT_LEADER"},
		{"for the leader", c.requestFor(leader), "key", ""},
		{"that the leader refuses", c.requestFor(leader), strings.Repeat("k", 2000), "BAD_KEY"},
		{"for an unknown address", metadata.AppendToOutgoingContext(t.Context(), "driftless-for", "127.0.0.1:1"), "key", "NO_LEADER"},
	} {
		if _, err := values.Put(ask.ctx, &api.PutRequest{Key: ask.key, Value: []byte("value")}); reasonIn(err) != ask.reason {
			t.Errorf("a put %s: %v, want %q", ask.what, err, ask.reason)
		}
	}
	for id := range c.Services {
		if s, err := operators.Status(c.requestFor(id), &api.StatusRequest{}); err != nil || s.GetId() != uint32(id) {
			t.Errorf("server %d was asked for the status of server %d: %v, %v", follower, id, s, err)
		}
	}
}

// A cuttableListener can close all its connections.
type cuttableListener struct {
	net.Listener
	mutex       sync.Mutex
	connections []net.Conn
}

// Accept implements [net.Listener].
func (l *cuttableListener) Accept() (net.Conn, error) {
	connection, err := l.Listener.Accept()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if err == nil {
		l.connections = append(l.connections, connection)
	}
	return connection, err
}

func (l *cuttableListener) cut() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, connection := range l.connections {
		_ = connection.Close()
	}
}

func TestAForwardedRequestWhoseAnswerIsLostHasAnUnknownOutcome(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	listeners := map[raft.ID]*cuttableListener{}
	c := cluster{servicetest.StartCluster(t, nil, func(id raft.ID, config *service.Config) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners[id] = &cuttableListener{Listener: listener}
		config.Listener = listeners[id]
	})}
	leader, follower := c.Leader(), c.Follower()
	lost := make(chan error)
	go func() { // it waits for the new member, which does not exist
		_, err := api.NewClusterClient(c.Dial(follower)).Add(c.requestFor(leader), &api.AddRequest{Id: 4, Incarnation: 1, Address: "127.0.0.1:1", Voter: true})
		lost <- err
	}()
	c.Until("the leader has begun", func() bool { return c.members()[4] == api.Member_LEARNER })
	listeners[leader].cut()
	if err := <-lost; reasonIn(err) != "OUTCOME_UNKNOWN" {
		t.Error(err)
	}
}

func TestStreamsAreForwardedInBothDirections(t *testing.T) {
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	leader, follower := c.Leader(), c.Follower()
	connection := c.Dial(follower)
	if _, err := api.NewKeyValueClient(connection).Put(c.requestFor(leader), &api.PutRequest{Key: "key", Value: bytes.Repeat([]byte("value"), 100_000)}); err != nil {
		t.Fatal(err)
	}
	after := uint64(0)
	watch, err := api.NewKeyValueClient(connection).Watch(c.requestFor(leader), &api.WatchRequest{After: &after})
	if err != nil {
		t.Fatal(err)
	}
	if seen, err := watch.Recv(); err != nil || len(seen.GetEvents()) != 1 {
		t.Errorf("a watch sees %v, %v", seen, err)
	}
	stream, err := api.NewClusterClient(connection).Restore(c.requestFor(leader))
	if err != nil {
		t.Fatal(err)
	}
	if r, err := restore(stream, c.backup(api.NewClusterClient(connection))); err != nil || r.GetPresent() != 1 {
		t.Errorf("a restore: %v, %v", r, err)
	}
	closed := make(chan error)
	go func() { closed <- c.Services[follower].Close(t.Context()) }()
	if _, err := watch.Recv(); reasonIn(err) != "STOPPED" {
		t.Errorf("a watch ends with the server that forwards it, and with %v", err)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}
