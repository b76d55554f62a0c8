package admin_test

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"testing"

	metrics "github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service"
)

func TestTheAdminPortServesAlthoughACallbackPanics(t *testing.T) {
	c := startCluster(t, nil, 0)
	t.Parallel()
	s := c.Services[c.Leader()]
	for name, config := range panickingCallbacks(s) {
		config.Server = s.Server()
		c.admins[1] = startAdmin(t, &config)
		for _, path := range []string{"/console/cluster.json", "/console/incidents.json", "/metrics"} {
			if status, body := c.request(1, http.MethodGet, path, ""); status != http.StatusOK {
				t.Errorf("%s: got %d for %s, want 200: %.200s", name, status, path, body)
			}
		}
	}
}

// panickingCallbacks returns settings in which one callback panics. The certificate callbacks do so only without a
// real client.
func panickingCallbacks(s *service.Service) map[string]admin.Config {
	return map[string]admin.Config{
		"GetCertificate": {Certificates: map[string]*tls.Config{"clients": {
			GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
				_ = hello.Conn.RemoteAddr().(*net.TCPAddr)
				return nil, nil
			},
		}}},
		"GetClientCertificate": {Certificates: map[string]*tls.Config{"peers": {
			GetClientCertificate: func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
				_ = r.AcceptableCAs[0]
				return nil, nil
			},
		}}},
		"StatusAt": {StatusAt: func(context.Context, string) (*api.StatusResponse, error) { panic("a bug") }},
		"StatusAt for others": {StatusAt: func(ctx context.Context, address string) (*api.StatusResponse, error) {
			if address != "" {
				panic("a bug")
			}
			return s.StatusAt(ctx, address)
		}},
		"RecorderAt":   {StatusAt: s.StatusAt, RecorderAt: func(string) (api.FlightRecorderClient, error) { panic("a bug") }},
		"its recorder": {StatusAt: s.StatusAt, RecorderAt: func(string) (api.FlightRecorderClient, error) { return nil, nil }},
	}
}

func TestAPanicOfACallbackIsReportedUnlessItLacksOnlyARealClient(t *testing.T) {
	for name, want := range map[string]float64{"StatusAt": 1, "GetCertificate": 0} {
		s := startEmbedded(t, nil)
		config := panickingCallbacks(s)[name]
		config.Server = s.Server()
		scraped(t, &config, "driftless_problems", "panic") // A scrape reads the problems before it asks for the status.
		if got := scraped(t, &config, "driftless_problems", "panic"); got != want {
			t.Errorf("%s: got %v panics, want %v", name, got, want)
		}
	}
}

func TestACollectorThatPanicsWhenItIsRegisteredIsAnError(t *testing.T) {
	var undefined struct{ metrics.Collector }
	_, err := admin.New(&admin.Config{Server: startEmbedded(t, nil).Server(), Collectors: []metrics.Collector{undefined}})
	if want := "has panicked"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
