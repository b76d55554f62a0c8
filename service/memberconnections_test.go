package service

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// A failingServer loses its power while it handles a request.
type failingServer struct {
	api.UnimplementedClusterServer
	cutPower context.CancelFunc
}

func (s failingServer) Add(ctx context.Context, _ *api.AddRequest) (*api.AddResponse, error) {
	s.cutPower()
	<-ctx.Done()
	return nil, ctx.Err()
}

// A poweredConnection neither transmits anything nor breaks once the power is off.
type poweredConnection struct {
	net.Conn
	powerOff context.Context
}

func (c poweredConnection) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	if c.powerOff.Err() != nil {
		_, err = io.Copy(io.Discard, c.Conn)
		return 0, errors.Join(io.ErrUnexpectedEOF, err)
	}
	return n, err
}

func (c poweredConnection) Write(from []byte) (int, error) {
	if c.powerOff.Err() != nil {
		return len(from), nil //nolint:nilerr // the operating system accepts it all the same
	}
	return c.Conn.Write(from)
}

// A poweredListener accepts such connections.
type poweredListener struct {
	net.Listener
	powerOff context.Context
}

func (l poweredListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return poweredConnection{c, l.powerOff}, err
}

func TestAForwardedRequestEndsWhenTheLeaderLosesItsPower(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	powerOff, cutPower := context.WithCancel(t.Context())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	defer s.Stop()
	api.RegisterClusterServer(s, failingServer{cutPower: cutPower})
	go func() { _ = s.Serve(poweredListener{listener, powerOff}) }()
	m := newMemberConnections(nil)
	defer m.close()
	connection, err := m.at(listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := api.NewClusterClient(connection).Add(t.Context(), &api.AddRequest{}); err == nil {
		t.Error("the request succeeded")
	}
}

func TestAnUnreachableMemberIsDialledOften(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	m := newMemberConnections(nil, clientconn.Options(environment.Environment{}.Dial)...)
	defer m.close()
	connection, err := m.at(listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	connection.Connect()
	ctx, cancel := context.WithTimeout(t.Context(), gatewayTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	for attempts := range 8 {
		visitor, err := listener.Accept()
		if err != nil {
			t.Fatalf("there were only %d attempts while a client waits, %v", attempts, err)
		}
		_ = visitor.Close()
	}
}

func TestASilentMemberIsGivenUpWhileThereIsTimeToTryAnother(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0") // the operating system accepts connections, but no server handles them
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	m := newMemberConnections(nil)
	defer m.close()
	ctx, cancel := context.WithTimeout(t.Context(), gatewayTimeout)
	defer cancel()
	if _, err := m.connect(ctx, listener.Addr().String()); err == nil || ctx.Err() != nil {
		t.Errorf("%v, %v", err, ctx.Err())
	}
}

func TestConnectionsAreKeptUpToALimitAndUntilTheyAreClosed(t *testing.T) {
	m := newMemberConnections(nil, grpc.WithContextDialer(memnet.New().Dialer(memcluster.ClientHost)))
	at := func(id raft.ID) *grpc.ClientConn {
		connection, err := m.at(memhosts.Address(id))
		mustSucceed(t, err)
		return connection
	}
	first := at(1)
	for id := range raft.ID(connectionsMax) {
		at(1 + id)
	}
	if at(1) != first || first.GetState() == connectivity.Shutdown {
		t.Errorf("within the limit the first connection is not kept: it is %v", first.GetState())
	}
	at(connectionsMax + 1)
	second := at(1)
	if first.GetState() != connectivity.Shutdown || second.GetState() == connectivity.Shutdown {
		t.Errorf("beyond the limit the old connection is %v, and the new one %v", first.GetState(), second.GetState())
	}
	var users sync.WaitGroup
	users.Go(func() { _, _ = m.at(memhosts.Address(2)) })
	users.Go(m.close)
	if users.Wait(); second.GetState() != connectivity.Shutdown {
		t.Errorf("at the end a connection is %v", second.GetState())
	}
	expectOutcome(t, errOf(m.connect(t.Context(), memhosts.Address(1))), protocol.Stopped, "this server is about to stop")
}

func TestAServiceTellsTheStatusOfAnyAddress(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		s, other := c.Services[1], newScriptedMember(c, 2, answeringStatus(statusOfMember(2, 0)))
		for address, want := range map[string]uint32{"": 1, memhosts.Address(2): 2} {
			if got, err := s.StatusAt(c.Ctx, address); got.GetId() != want {
				c.Errorf("at %q: %v, %v", address, got, err)
			}
		}
		if _, sent := other.received(); len(sent["Status"][traceHeader]) != 1 {
			c.Errorf("the request may be sampled: its metadata are %v", sent)
		}
		expectOutcome(c, errOf(s.StatusAt(c.Ctx, "%zz")), protocol.BadRequest, "%zz")
		expectDuration(c, 0, func() {
			expectOutcome(c, errOf(s.connections.connect(c.Ctx, memhosts.Address(3))), protocol.NoLeader, "no server can be reached at "+memhosts.Address(3))
		})
		c.Kill(1)
		expectOutcome(c, errOf(s.StatusAt(c.Ctx, memhosts.Address(2))), protocol.Stopped, "about to stop")
	})
}
