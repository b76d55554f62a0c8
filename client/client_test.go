package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestABadConfigurationIsRefusedWithItsRemedy(t *testing.T) {
	const badProxy = "driftless: the proxy must be none, or a URL such as http://proxy.example.com:3128"
	for _, c := range []struct {
		config Config
		want   string
	}{
		{Config{}, "driftless: Config.Servers is empty: name at least one server"},
		{
			Config{Servers: []string{"a:1", "https://b:1/"}},
			`driftless: Config.Servers has the URL "https://b:1/": give host:port, such as "b:1"`,
		},
		{Config{Servers: []string{"a", "%"}}, `driftless: "%" is not a server's address: `},
		{Config{Servers: []string{"a"}, Proxy: "%"}, badProxy},
		{Config{Servers: []string{"a"}, Proxy: "http://"}, badProxy},
		{Config{Servers: []string{"a"}, Proxy: "socks5://proxy"}, badProxy},
	} {
		if client, err := New(&c.config); client != nil || err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want %q", c.config, err, c.want)
		}
	}
}

func TestAURLAmongTheServersIsPassedToAnApplicationsOwnDial(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		const want = "unix:///run/driftless.sock"
		f.start("a")
		c, err := New(&Config{Servers: []string{want}, Proxy: "none", Dial: func(ctx context.Context, got string) (net.Conn, error) {
			if got != want {
				t.Errorf("got the address %q, want %q", got, want)
			}
			return f.dial(ctx, "a")
		}})
		if err != nil {
			t.Fatalf("got %v, want a client", err)
		}
		defer c.Close()
		f.get(c)
	})
}

func TestAClientWithTLSSendsNothingInPlaintext(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.clientWith(&Config{Servers: []string{"a"}, TLS: &tls.Config{CurvePreferences: []tls.CurveID{tls.X25519}}})
		if _, _, err := c.Get(f.withTimeout(time.Millisecond), "key", Linearizable); err == nil || !strings.Contains(err.Error(), "handshake") {
			t.Errorf("got %v", err)
		}
		f.expectRequests("")
	})
}

func TestCloseEndsWaitingRequestsAndRefusesLaterOnes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = always(errNoAnswer)
		c := f.client("a")
		requests := map[string]func() error{
			"a put":       func() error { return errOf(c.Put(f.ctx, "key", nil)) },
			"a get":       func() error { return errOfPair(c.Get(f.ctx, "key", Linearizable)) },
			"a stale get": func() error { return errOfPair(c.Get(f.ctx, "key", Stale(0))) },
		}
		var callers sync.WaitGroup
		callAll := func() {
			for name, request := range requests {
				callers.Go(func() {
					if err := request(); !errors.Is(err, ErrClosed) {
						t.Errorf("%s: %v", name, err)
					}
				})
			}
		}
		callAll()
		synctest.Wait()
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		callers.Wait()
		requests["At"] = func() error { return errOf(c.At("b")) }
		requests["Member"] = func() error { return errOf(c.Member("b")) }
		callAll()
		callers.Wait()
		if err := c.Close(); status.Code(err) != codes.Canceled || !errors.Is(err, ErrClosed) {
			t.Errorf("a second Close: %v", err)
		}
	})
}

func TestCloseWaitsForTheClientsGoroutines(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		c := f.client("a")
		c.tasks.Go(func() { time.Sleep(time.Second) })
		c.Close()
		if waited := time.Since(f.begun); waited != time.Second {
			t.Errorf("Close returned after %v", waited)
		}
	})
}

func TestAnOperatorsRequestNamesTheClusterOfTheFirstServer(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = always(redirectTo("b"))
		f.start("b")
		if err := f.client("a").Cluster(f.ctx, func(service api.ClusterClient) error {
			_, err := service.Transfer(f.ctx, &api.TransferRequest{})
			return err
		}); err != nil {
			t.Error(err)
		}
		for i, r := range f.expectRequests("0s a status, 0s a transfer, 0s b status, 0s b transfer") {
			if want := []string{"", "0000000000000007"}[min(i, 1)]; r.cluster != want {
				t.Errorf("%s names cluster %q, want %q", r.summary, r.cluster, want)
			}
		}
	})
}

func TestAnOperatorsRequestHasAnUnknownOutcomeOnlyIfItMayHaveArrived(t *testing.T) {
	lost := status.Error(codes.Unavailable, "lost")
	for name, c := range map[string]struct {
		running string // the request is for a
		sends   bool
		err     error
		unknown bool
	}{
		"the answer is lost":            {"a", true, lost, true},
		"the function sends nothing":    {"a", false, lost, false},
		"the server does not know":      {"a", true, serverError(protocol.OutcomeUnknown, 0), true},
		"the server refuses":            {"a", true, serverError(protocol.Busy, time.Second), false},
		"the server has no such method": {"a", true, status.Error(codes.Unimplemented, ""), false},
		"another member has forwarded":  {"b", true, lost, true},
		"no server can be reached":      {"c", true, lost, false},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			f.start(c.running)
			client := f.client("a", "b")
			f.serverOf(client, "b").connect(f.ctx)
			f.serverOf(client, "a").allowForwarding.Store(true)
			ctx, cancel := context.WithTimeout(f.ctx, time.Second)
			defer cancel()
			err := client.Cluster(ctx, func(service api.ClusterClient) error {
				defer cancel()
				if c.sends {
					service.Transfer(ctx, &api.TransferRequest{})
				}
				return c.err
			})
			if failure, is := errors.AsType[*Error](err); !is || failure.Unknown != c.unknown {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestAnOperatorsRequestOutlastsAStatusThatTimesOut(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").status = inSequence(serverError(protocol.TimedOut, 0))
		if err := f.client("a").Cluster(f.ctx, func(api.ClusterClient) error { return nil }); err != nil {
			t.Error(err)
		}
	})
}
