package failures

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/problems"
)

// issuersMax limits the memory of a port that accepts certificates without verifying them.
const issuersMax = 64

// Certificates counts the client certificates that a port refuses, and lists a problem while that keeps happening.
//
// A health check presents no certificate, so it is not counted. A stray client, such as one of another cluster, is
// counted but raises no alarm, however long it tries. A refusal is more than that if the certificate is out of date, if
// the port has accepted the certificate's issuer before, or if several clients are refused.
//
// The exported fields are set before the first use. Any goroutine may call the methods. Nil counts nothing.
type Certificates struct {
	Problems *problems.List
	Refusals *atomic.Uint64

	mutex           sync.Mutex
	refusing        streak
	acceptedIssuers map[string]bool
	lastHost        string
	lastRefused     *x509.Certificate
}

// Handshake takes in the result of a TLS handshake with a client.
func (c *Certificates) Handshake(client net.Addr, presented []*x509.Certificate, err error) {
	if unverified, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		presented = unverified.UnverifiedCertificates
	}
	_, isCutOff := errors.AsType[*net.OpError](err)
	if c == nil || len(presented) == 0 || isCutOff || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return
	}
	if err == nil {
		c.accepted(presented[0])
	} else {
		host, _, _ := net.SplitHostPort(client.String())
		c.refused(host, presented[0], err)
	}
}

func issuerOf(c *x509.Certificate) string { return string(c.RawIssuer) + string(c.AuthorityKeyId) }

func (c *Certificates) accepted(leaf *x509.Certificate) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.acceptedIssuers == nil || len(c.acceptedIssuers) >= issuersMax {
		c.acceptedIssuers = map[string]bool{}
	}
	c.acceptedIssuers[issuerOf(leaf)] = true
}

func (c *Certificates) refused(host string, leaf *x509.Certificate, err error) {
	c.Refusals.Add(1)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	isOutOfDate := isInvalid && invalid.Reason == x509.Expired
	var holdsFor time.Duration
	c.mutex.Lock()
	if isOutOfDate || c.acceptedIssuers[issuerOf(leaf)] || host != c.lastHost || !leaf.Equal(c.lastRefused) {
		holdsFor = c.refusing.add(failure{at: time.Now()})
	}
	c.lastHost, c.lastRefused = host, leaf
	c.mutex.Unlock()
	if holdsFor == 0 {
		return
	}
	// Every client may read the status, and anyone may have written the certificate, so little of it is repeated.
	name, reason := append(access.NamesOf(leaf), "")[0], "it is not valid for this port"
	switch {
	case isOutOfDate:
		reason = "it has expired, or is not valid yet"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		reason = "its CA is not trusted"
	}
	c.Problems.SetFor(holdsFor, problems.RefusedCertificates, "", fmt.Sprintf("%.64q", name), reason)
}
