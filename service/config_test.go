package service

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

func TestAForeignHostIsRefusedOnAPortWithoutTLS(t *testing.T) {
	served := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "served") })
	for _, c := range []struct {
		config Config
		status int
	}{{Config{}, 403}, {Config{Hosts: []string{"example.com"}}, 200}, {Config{TLS: &tls.Config{}}, 200}} {
		w := httptest.NewRecorder()
		c.config.withHostCheck(served).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
		if w.Code != c.status || strings.Contains(w.Body.String(), "served") != (c.status == 200) {
			t.Errorf("%v, with TLS %v: got %d %s", c.config.Hosts, c.config.TLS != nil, w.Code, w.Body)
		}
	}
}

func TestEachWayToVerifyClientsAllowsAListOfOperators(t *testing.T) {
	for settings, want := range map[*tls.Config]bool{
		nil:                                    false,
		{ClientAuth: tls.RequireAnyClientCert}: false,
		{ClientAuth: tls.VerifyClientCertIfGiven}:                                                 true,
		{VerifyConnection: func(tls.ConnectionState) error { return nil }}:                        true,
		{VerifyPeerCertificate: func([][]byte, [][]*x509.Certificate) error { return nil }}:       true,
		{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, nil }}: true,
	} {
		if got := verifiesClients(settings); got != want {
			t.Errorf("%+v: got %v", settings, got)
		}
	}
}

func TestTLSThatAdmitsEveryClientIsWarnedOf(t *testing.T) {
	for check, want := range map[tls.ClientAuthType]bool{
		tls.NoClientCert: true, tls.VerifyClientCertIfGiven: true, tls.RequireAndVerifyClientCert: false,
	} {
		var logged strings.Builder
		config := &Config{TLS: &tls.Config{ClientAuth: check}}
		config.Server.Directory, config.Server.Logger = t.TempDir(), slog.New(slog.NewTextHandler(&logged, nil))
		s, err := New(config)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(t.Context()); strings.Contains(logged.String(), "admits every client") != want {
			t.Errorf("%v: got the log %q and %v, want a warning: %v", check, &logged, err, want)
		}
	}
}

func TestAMembersAddressesAreDerivedOrRefused(t *testing.T) {
	listener, most := memnet.New().Listen("a:7400"), samples.AddressesUpTo(raft.MaxMembers)
	for _, c := range []struct {
		config Config
		want   string // the addresses for clients and for peers, each as listened at and as advertised; or a part of the error
	}{
		{Config{Address: "a:7400"}, "[a:7400   ]"},
		{Config{Members: []string{"b:1", "a:7400"}, Address: "a:7400"}, "[a:7400 a:7400 a:7300 a:7300]"},
		{Config{Members: []string{"a:7400"}, Listener: listener}, "[a:7400 a:7400 a:7300 a:7300]"},
		{Config{Members: []string{"a:101"}, Server: server.Config{ClientAddress: "a:101"}}, "[a:101 a:101 a:1 a:1]"},
		{Config{Members: []string{"a:7400"}, Address: ":8400", Server: server.Config{ClientAddress: "a:7400"}}, "[:8400 a:7400 :8300 a:7300]"},
		{Config{Members: []string{"a:1"}, Address: "a:1", Server: server.Config{Address: "a:2"}}, "[a:1 a:1 a:2 ]"},
		{Config{Members: []string{"a:1"}, Address: "a:1", Server: server.Config{Listener: listener}}, "[a:1 a:1  ]"},
		{Config{Members: most, Address: most[0]}, "[192.0.2.1:7400 "},
		{Config{Members: append(most, "a:1")}, "has 17 addresses, and may have 16"},
		{Config{Members: []string{":7400"}}, `":7400", which must be a host and a port`},
		{Config{Members: []string{"a:0"}}, `"a:0", which must be a host and a port`},
		{Config{Members: []string{"a:65536"}}, `"a:65536", which must be a host and a port`},
		{Config{Members: []string{"a:1", "b:1", "a:1"}}, "has a:1 twice"},
		{Config{Members: []string{"a:7400"}, Address: "b:7400"}, `"b:7400" is not among Config.Members`},
		{Config{Members: []string{"a:7400"}, Address: ":100", Server: server.Config{ClientAddress: "a:7400"}}, "there is no port 100 below"},
	} {
		err := c.config.completeMembers()
		got := fmt.Sprint([]string{c.config.Address, c.config.Server.ClientAddress, c.config.Server.Address, c.config.Server.Advertise})
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || !slices.IsSorted(c.config.Members) {
			t.Errorf("among %q: got %q, want %q", c.config.Members, got, c.want)
		}
	}
}
