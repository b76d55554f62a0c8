package forwarding_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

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
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/tracing"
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
	m := forwarding.BareConnections(nil, clientconn.Options(environment.Environment{}.Dial)...)
	defer m.Close()
	connection, err := m.At(listener.Addr().String())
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
	m := forwarding.BareConnections(nil, clientconn.Options(environment.Environment{}.Dial)...)
	defer m.Close()
	connection, err := m.At(listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	connection.Connect()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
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
	m := forwarding.BareConnections(nil, clientconn.Options(environment.Environment{}.Dial)...)
	defer m.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if _, err := m.Connect(ctx, listener.Addr().String()); err == nil || ctx.Err() != nil {
		t.Errorf("%v, %v", err, ctx.Err())
	}
}

func TestConnectionsAreKeptUpToALimitAndUntilTheyAreClosed(t *testing.T) {
	m := forwarding.BareConnections(nil, grpc.WithContextDialer(memnet.New().Dialer(memcluster.ClientHost)))
	at := func(id raft.ID) *grpc.ClientConn {
		connection, err := m.At(memhosts.Address(id))
		expect.Success(t, err)
		return connection
	}
	first := at(1)
	for id := range raft.ID(forwarding.ConnectionsMax) {
		at(1 + id)
	}
	if at(1) != first || first.GetState() == connectivity.Shutdown {
		t.Errorf("within the limit the first connection is not kept: it is %v", first.GetState())
	}
	at(forwarding.ConnectionsMax + 1)
	second := at(1)
	if first.GetState() != connectivity.Shutdown || second.GetState() == connectivity.Shutdown {
		t.Errorf("beyond the limit the old connection is %v, and the new one %v", first.GetState(), second.GetState())
	}
	var users sync.WaitGroup
	users.Go(func() { _, _ = m.At(memhosts.Address(2)) })
	users.Go(m.Close)
	if users.Wait(); second.GetState() != connectivity.Shutdown {
		t.Errorf("at the end a connection is %v", second.GetState())
	}
	expect.Outcome(t, expect.ErrOf(m.Connect(t.Context(), memhosts.Address(1))), protocol.Stopped, "this server is about to stop")
}

func TestAServiceTellsTheStatusOfAnyAddress(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		s, other := c.Services[1], fixtures.NewScriptedMember(c, 2, fixtures.AnsweringStatus(fixtures.StatusOfMember(2, 0)))
		for address, want := range map[string]uint32{"": 1, memhosts.Address(2): 2} {
			if got, err := s.StatusAt(c.Ctx, address); got.GetId() != want {
				c.Errorf("at %q: %v, %v", address, got, err)
			}
		}
		if _, sent := other.Received(); len(sent["Status"][tracing.Header]) != 1 {
			c.Errorf("the request may be sampled: its metadata are %v", sent)
		}
		expect.Outcome(c, expect.ErrOf(s.StatusAt(c.Ctx, "%zz")), protocol.BadRequest, "%zz")
		expect.Duration(c, 0, func() {
			expect.Outcome(c, expect.ErrOf(fixtures.ForwarderOf(s).Connections.Connect(c.Ctx, memhosts.Address(3))),
				protocol.NoLeader, "no server can be reached at "+memhosts.Address(3))
		})
		c.Kill(1)
		expect.Outcome(c, expect.ErrOf(s.StatusAt(c.Ctx, memhosts.Address(2))), protocol.Stopped, "about to stop")
	})
}

func TestLongForwardedRequestsAndAnswersKeepTheLeader(t *testing.T) {
	fixtures.WithCluster(t, 2, nil, func(c *fixtures.Cluster) {
		defer fixtures.ExpectSameTerm(c)()
		connection, err := fixtures.ForwarderOf(c.Services[c.Follower()]).Connections.Connect(c.Ctx, memhosts.Address(c.Leader()))
		if err != nil {
			c.Fatal(err)
		}
		leader, value := api.NewKeyValueClient(connection), make([]byte, protocol.ValueBytesMax)
		putAndGet := func() {
			if _, err := leader.Put(c.Ctx, &api.PutRequest{Key: "key", Value: value}); err != nil {
				c.Errorf("a put: %v", err)
			}
			if _, err := leader.Get(c.Ctx, &api.GetRequest{Key: "key"}); err != nil {
				c.Errorf("a get: %v", err)
			}
		}
		fixtures.ImpairBothWays(c, 1, 2, memnet.Impairment{Delay: time.Millisecond})
		putAndGet() // On a wide link gRPC's own window grows, and it never shrinks.
		time.Sleep(5 * time.Second)
		fixtures.ImpairBothWays(c, 1, 2, memnet.Impairment{ByteTime: 4 * time.Microsecond})
		var other sync.WaitGroup
		other.Go(func() {
			time.Sleep(4 * time.Second) // Both directions are then full at once.
			putAndGet()
		})
		putAndGet()
		other.Wait()
	})
}
