package service_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A suspendableListener can keep its connections open and drop what clients send.
type suspendableListener struct {
	net.Listener
	suspended atomic.Bool
	dropped   atomic.Bool // a write of "value", and not only a ping or the end of an earlier request
}

// Accept implements [net.Listener].
func (l *suspendableListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return suspendableConnection{c, l}, err
}

type suspendableConnection struct {
	net.Conn
	*suspendableListener
}

// Read implements [net.Conn].
func (c suspendableConnection) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	if !c.suspended.Load() {
		return n, err
	}
	for received := []byte(nil); err == nil; n, err = c.Conn.Read(into) {
		if received = append(received, into[:n]...); bytes.Contains(received, []byte("value")) {
			c.dropped.Store(true)
		}
	}
	return 0, errors.Join(io.ErrUnexpectedEOF, err)
}

func TestAWriteForwardedToASuspendedLeaderIsAnsweredWhenAnotherServerLeads(t *testing.T) {
	t.Parallel()
	for way, ask := range map[string]func(c *fixtures.Cluster, leader, follower raft.ID) string{
		"PUT": func(c *fixtures.Cluster, _, follower raft.ID) string {
			_, answer := curl(c, "PUT", "http://"+c.Services[follower].Address()+"/v1/keys/key", "value")
			return answer
		},
		"PUT on a condition": func(c *fixtures.Cluster, _, follower raft.ID) string {
			_, answer := curl(c, "PUT", "http://"+c.Services[follower].Address()+"/v1/keys/new?revision=0", "value")
			return answer
		},
		"gRPC": func(c *fixtures.Cluster, leader, follower raft.ID) string {
			put := &api.PutRequest{Key: "key", Value: []byte("value")}
			_, err := api.NewKeyValueClient(c.Dial(follower)).Put(requestFor(c, c.Services[leader]), put)
			return reasonIn(err) + " " + fmt.Sprint(err)
		},
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			listeners := map[raft.ID]*suspendableListener{}
			adapt := func(id raft.ID, config *service.Config) {
				listeners[id] = &suspendableListener{Listener: config.Listener}
				config.Listener = listeners[id]
			}
			fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
				leader, follower := c.Leader(), c.Follower()
				if answer := ask(c, leader, follower); strings.Contains(answer, "OUTCOME_UNKNOWN") { // it connects them
					c.Fatal(answer)
				}
				listeners[leader].suspended.Store(true)
				answers := make(chan string, 1)
				go func() { answers <- ask(c, leader, follower) }()
				c.Until("the write is lost", listeners[leader].dropped.Load)
				if err := c.Services[leader].Server().Transfer(c.Ctx, raft.Member{ID: follower, Incarnation: 100 + uint32(follower)}); err != nil {
					c.Fatal(err)
				}
				if answer := <-answers; !strings.Contains(answer, "OUTCOME_UNKNOWN") || !strings.Contains(answer, "leads now") {
					c.Errorf("it is answered with %s", answer)
				}
			})
		})
	}
}
