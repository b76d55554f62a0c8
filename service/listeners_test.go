package service_test

import (
	"net"
	"testing"

	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
)

func listenAt(t *testing.T, address string) net.Listener {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
	expect.Success(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	return listener
}

func TestAServiceThatIsRetriedAfterABusyClientPortAcceptsPeers(t *testing.T) {
	config := &service.Config{
		Address: listenAt(t, "127.0.0.1:0").Addr().String(),
		Server:  server.Config{Directory: t.TempDir(), Listener: listenAt(t, "127.0.0.1:0")},
	}
	expect.Outcome(t, expect.ErrOf(service.New(config)), "", "can't listen for clients")
	config.Address = "127.0.0.1:0"
	s, err := service.New(config)
	expect.Success(t, err)
	if peer, err := new(net.Dialer).DialContext(t.Context(), "tcp", config.Server.Listener.Addr().String()); err == nil {
		_ = peer.Close()
	} else {
		t.Errorf("got %v, want a connection to the peer port", err)
	}
	expect.Success(t, s.Close(t.Context()))
}
