package admin_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	metrics "github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

const day = 24 * time.Hour

// selfSigned returns settings that present a certificate of some age and remaining validity, and trust no client.
func selfSigned(t *testing.T, age, left time.Duration) *tls.Config {
	t.Helper()
	public, key, _ := ed25519.GenerateKey(nil)
	own := &x509.Certificate{
		Subject: pkix.Name{CommonName: "shop"}, NotBefore: time.Now().Add(-age), NotAfter: time.Now().Add(left),
	}
	encoded, err := x509.CreateCertificate(rand.Reader, own, own, public, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{encoded}, PrivateKey: key}}, InsecureSkipVerify: true,
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
	}
}

func startEmbedded(t *testing.T, settings *tls.Config) *service.Service {
	t.Helper()
	s, err := service.New(&service.Config{
		TLS: settings, Server: server.Config{Directory: t.TempDir(), Address: "127.0.0.1:0"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return s
}

// scraped returns the sum of a metric's values that have a label's value, or of all values if that is empty.
func scraped(t *testing.T, config *admin.Config, name, label string) (sum float64) {
	t.Helper()
	registry := metrics.NewRegistry()
	registry.MustRegister(admin.Collector(config))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

func TestACollectorReportsTheValidityOfThePresentCertificate(t *testing.T) {
	s := startEmbedded(t, nil)
	for _, row := range []struct {
		age, left         time.Duration
		expiring, invalid float64
	}{{362 * day, 3 * day, 1, 0}, {366 * day, -day, 0, 1}, {day, 364 * day, 0, 0}, {day, 2 * day, 0, 0}} {
		config := &admin.Config{
			Server: s.Server(), Certificates: map[string]*tls.Config{"peers": selfSigned(t, row.age, row.left), "none": nil},
		}
		expiring := scraped(t, config, "driftless_problems", "expiring-certificate")
		invalid := scraped(t, config, "driftless_problems", "invalid-certificate")
		if expiring != row.expiring || invalid != row.invalid {
			t.Errorf("got %v expiring and %v invalid, want %+v", expiring, invalid, row)
		}
	}
}

func TestACertificateCallbackMayUseItsContext(t *testing.T) {
	s := startEmbedded(t, nil)
	expiring := &selfSigned(t, 362*day, 3*day).Certificates[0]
	for name, settings := range map[string]*tls.Config{
		"server": {GetCertificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return expiring, h.Context().Err() }},
		"client": {GetClientCertificate: func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) { return expiring, r.Context().Err() }},
	} {
		config := &admin.Config{Server: s.Server(), Certificates: map[string]*tls.Config{name: settings}}
		if got := scraped(t, config, "driftless_certificate_expiry_timestamp_seconds", name); got == 0 {
			t.Errorf("%s: got no expiry, want that of the callback's certificate", name)
		}
	}
}

// Prometheus would drop all metrics of a scrape that waited for each callback in turn.
func TestCertificateCallbacksThatWaitShareOneDeadlineInAScrape(t *testing.T) {
	var mutex sync.Mutex
	deadlines := map[time.Time]bool{}
	await := func(ctx context.Context) (*tls.Certificate, error) {
		<-ctx.Done()
		deadline, _ := ctx.Deadline()
		mutex.Lock()
		defer mutex.Unlock()
		deadlines[deadline] = true
		return nil, ctx.Err()
	}
	waiting := &tls.Config{
		GetCertificate:       func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return await(h.Context()) },
		GetClientCertificate: func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) { return await(r.Context()) },
	}
	config := &admin.Config{
		Server: startEmbedded(t, nil).Server(), Certificates: map[string]*tls.Config{"clients": waiting, "peers": waiting},
	}
	scraped(t, config, "driftless_certificate_expiry_timestamp_seconds", "")
	if len(deadlines) != 1 {
		t.Errorf("got %d deadlines, want 1", len(deadlines))
	}
}

func TestTheStatusOfAnEmbeddedServerWarnsOfAnExpiringCertificateWithoutAScrape(t *testing.T) {
	s := startEmbedded(t, nil)
	startAdmin(t, &admin.Config{
		Server: s.Server(), Certificates: map[string]*tls.Config{"clients": selfSigned(t, 362*day, 3*day)},
	})
	var got []string
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		status, _ := s.StatusAt(t.Context(), "")
		got = nil
		for _, p := range status.GetProblems() {
			got = append(got, p.GetKind())
		}
		if slices.Contains(got, "expiring-certificate") {
			return
		}
	}
	t.Errorf("got the problems %q, want expiring-certificate", got)
}

func TestOnlyCertificatesThatArePresentedAndRefusedAreCounted(t *testing.T) {
	settings := selfSigned(t, day, day)
	s := startEmbedded(t, settings)
	for _, client := range []*tls.Config{{InsecureSkipVerify: true}, selfSigned(t, day, day)} {
		plain, err := net.Dial("tcp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, tls.Client(plain, client))
		_, _ = io.Copy(io.Discard, plain) // The server counts before it closes the connection.
		_ = plain.Close()
	}
	if got := scraped(t, &admin.Config{Server: s.Server()}, "driftless_refused_certificates_total", ""); got != 1 {
		t.Errorf("got %v refusals, want 1", got)
	}
}
