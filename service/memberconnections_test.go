package service

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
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
	m := newConnections(nil)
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
	m := newConnections(nil)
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
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0") // the operating system accepts connections, but no server handles them
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	m := newConnections(nil)
	defer m.close()
	ctx, cancel := context.WithTimeout(t.Context(), gatewayTimeout)
	defer cancel()
	if _, err := m.connect(ctx, listener.Addr().String()); err == nil || ctx.Err() != nil {
		t.Errorf("%v, %v", err, ctx.Err())
	}
}
