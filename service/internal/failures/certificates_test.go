package failures_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A handshake is the result of one, with a certificate that is known by its issuer. An empty issuer stands for none.
type handshake struct {
	host   byte
	issuer string
	err    error
}

// repeat makes some handshakes in each of some seconds.
func repeat(c *failures.Certificates, seconds int, all ...handshake) {
	for range seconds {
		for _, h := range all {
			var presented []*x509.Certificate
			if h.issuer != "" {
				presented = []*x509.Certificate{{Raw: []byte(h.issuer), RawIssuer: []byte(h.issuer)}}
			}
			c.Handshake(&net.TCPAddr{IP: net.IPv4(192, 0, 2, h.host)}, presented, h.err)
		}
		time.Sleep(time.Second)
	}
}

func newCertificates() *failures.Certificates {
	return &failures.Certificates{Problems: problems.New(slog.New(slog.DiscardHandler)), Refusals: new(atomic.Uint64)}
}

var errExpired = x509.CertificateInvalidError{Reason: x509.Expired}

func TestRefusedCertificatesAreAProblemUnlessTheyAreAStrayClients(t *testing.T) {
	unknown := x509.UnknownAuthorityError{}
	byGo := &tls.CertificateVerificationError{UnverifiedCertificates: []*x509.Certificate{{}}, Err: errExpired}
	for name, row := range map[string]struct {
		seconds    int
		handshakes []handshake
		want       int
	}{
		"an expired certificate":        {1, []handshake{{1, "ours", errExpired}}, 1},
		"the same, refused by Go":       {1, []handshake{{1, "", byGo}}, 1},
		"the same, beside good clients": {11, []handshake{{1, "ours", errExpired}, {2, "ours", nil}}, 1},
		"a CA that was dropped":         {11, []handshake{{1, "ours", unknown}}, 1},
		"several clients":               {11, []handshake{{1, "foreign", unknown}, {2, "foreign", unknown}}, 1},
		"one command that retries":      {10, []handshake{{1, "ours", unknown}}, 0},
		"a stray client":                {600, []handshake{{1, "foreign", unknown}}, 0},
		"health checks":                 {600, []handshake{{1, "", io.EOF}, {2, "", errors.New("no certificate")}}, 0},
		"broken connections":            {600, []handshake{{1, "ours", io.EOF}, {2, "ours", &net.OpError{}}}, 0},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			c := newCertificates()
			repeat(c, 1, handshake{1, "ours", nil})
			repeat(c, row.seconds, row.handshakes...)
			if got := len(c.Problems.Present()); got != row.want {
				t.Errorf("%s: got %d problems, want %d", name, got, row.want)
			}
		})
	}
}

func TestTheProblemOfRefusedCertificatesEndsWithTheRefusals(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := newCertificates()
		repeat(c, 60, handshake{1, "ours", nil}, handshake{1, "ours", x509.UnknownAuthorityError{}})
		time.Sleep(5 * time.Second)
		if got := c.Problems.Present(); len(got) != 0 {
			t.Errorf("got %v, want no problem", got)
		}
	})
}

// present makes a handshake with a certificate that has the given name.
func present(c *failures.Certificates, name string, err error) {
	c.Handshake(&net.TCPAddr{}, []*x509.Certificate{{DNSNames: []string{name}}}, err)
}

func TestAnExpiredCertificateIsReportedForADayUnlessItsNameIsAcceptedAgain(t *testing.T) {
	for name, row := range map[string]struct {
		accepted string
		after    time.Duration
		want     int
	}{
		"until the next day":       {"other", 23 * time.Hour, 1},
		"not for ever":             {"other", 25 * time.Hour, 0},
		"until it has been issued": {"job", 0, 0},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			c := newCertificates()
			present(c, "job", errExpired)
			time.Sleep(time.Hour)
			present(c, row.accepted, nil)
			time.Sleep(row.after)
			if got := len(c.Problems.Present()); got != row.want {
				t.Errorf("%s: got %d problems, want %d", name, got, row.want)
			}
		})
	}
}

func TestAFleetOfExpiredCertificatesIsOnlyAFewProblems(t *testing.T) {
	c := newCertificates()
	for i := range 600 {
		present(c, fmt.Sprint("client-", i), errExpired)
	}
	if got := len(c.Problems.Present()); got < 1 || got > 10 {
		t.Errorf("got %d problems, want 1 to 10", got)
	}
}

// issue returns a certificate that is valid for two hours, beginning at the given distance from now. Without an
// issuer, the certificate signs itself.
func issue(t *testing.T, issuer *tls.Certificate, name string, begins time.Duration) *tls.Certificate {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(begins), NotAfter: time.Now().Add(begins + 2*time.Hour),
		IsCA: true, BasicConstraintsValid: true,
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, public, issuer.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: append([][]byte{raw}, issuer.Certificate...), Leaf: leaf, PrivateKey: key}
}

func TestOneRequestWithAnOutOfDateCertificateIsAProblemOnlyIfItsCAIsTrusted(t *testing.T) {
	const valid, expired, early = -time.Hour, -3 * time.Hour, time.Hour
	for name, begins := range map[string]struct{ intermediate, leaf time.Duration }{
		"expired": {valid, expired}, "not valid yet": {valid, early},
		"an expired intermediate": {expired, valid}, "both out of date": {early, expired},
	} {
		for _, isTrusted := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", trusted: ", isTrusted), func(t *testing.T) {
				var ca *tls.Certificate
				withTLS := func(_ raft.ID, c *service.Config) {
					ca = issue(t, nil, "CA", valid)
					c.TLS = &tls.Config{
						Certificates: []tls.Certificate{*ca}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
					}
					c.TLS.ClientCAs.AddCert(ca.Leaf)
				}
				fixtures.WithCluster(t, 1, withTLS, func(c *fixtures.Cluster) {
					if !isTrusted {
						ca = issue(t, nil, "CA", valid)
					}
					own := issue(t, issue(t, ca, "intermediate", begins.intermediate), "job", begins.leaf)
					client := c.HTTP(&tls.Config{Certificates: []tls.Certificate{*own}, InsecureSkipVerify: true})
					if response, err := client.Get("https://" + memhosts.Address(1) + "/health"); err == nil {
						c.Fatal("the certificate was accepted: ", response.Body.Close())
					}
					synctest.Wait()
					if got := c.Logged(1).Lines(problems.RefusedCertificates.Event); (len(got) > 0) != isTrusted {
						c.Errorf("got %q, want a problem: %t", got, isTrusted)
					}
				})
			})
		}
	}
}
