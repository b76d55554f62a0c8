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
	type wrapped struct{ net.Listener }
	same := func(l net.Listener) net.Listener { return l }
	for name, c := range map[string]struct {
		first, second func(net.Listener) net.Listener
	}{
		"the same TCP listener":    {same, same},
		"the same custom listener": {func(l net.Listener) net.Listener { return wrapped{l} }, same},
		"a new listener there":     {same, func(l net.Listener) net.Listener { return listenAt(t, l.Addr().String()) }},
	} {
		config := &service.Config{
			Address: listenAt(t, "127.0.0.1:0").Addr().String(),
			Server:  server.Config{Directory: t.TempDir(), Listener: c.first(listenAt(t, "127.0.0.1:0"))},
		}
		for range 2 {
			expect.Outcome(t, expect.ErrOf(service.New(config)), "", "can't listen for clients")
			config.Server.Listener = c.second(config.Server.Listener)
		}
		config.Address = "127.0.0.1:0"
		s, err := service.New(config)
		expect.Success(t, err)
		if peer, err := new(net.Dialer).DialContext(t.Context(), "tcp", config.Server.Listener.Addr().String()); err == nil {
			_ = peer.Close()
		} else {
			t.Errorf("%s: got %v, want a connection to the peer port", name, err)
		}
		expect.Success(t, s.Close(t.Context()))
	}
}
