package failures_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/service/internal/failures"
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
		"an expired certificate":        {11, []handshake{{1, "ours", errExpired}}, 1},
		"the same, refused by Go":       {11, []handshake{{1, "", byGo}}, 1},
		"the same, beside good clients": {11, []handshake{{1, "ours", errExpired}, {2, "ours", nil}}, 1},
		"a CA that was dropped":         {11, []handshake{{1, "ours", unknown}}, 1},
		"several clients":               {11, []handshake{{1, "foreign", unknown}, {2, "foreign", unknown}}, 1},
		"one command that retries":      {10, []handshake{{1, "ours", errExpired}}, 0},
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
		repeat(c, 60, handshake{1, "ours", errExpired})
		time.Sleep(5 * time.Second)
		if got := c.Problems.Present(); len(got) != 0 {
			t.Errorf("got %v, want no problem", got)
		}
	})
}
