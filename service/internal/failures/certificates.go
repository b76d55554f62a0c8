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

// issuersMax is how many accepted issuers are remembered. It bounds the memory of a port that accepts certificates
// without verifying them, where clients can invent any number of issuers.
const issuersMax = 64

// Certificates counts the client certificates that a port refuses, and reports a problem while that keeps happening.
//
// A health check presents no certificate, so it is not counted. A single stray client, such as a client of another
// cluster, is counted but normally causes no problem report, however long it tries. A refusal counts towards the
// problem only if the certificate has expired or is not valid yet, if the port has accepted the certificate's issuer
// before, or if the client differs from the last client that was refused.
//
// The exported fields must be set before the first use. Certificates is safe for concurrent use. A nil pointer counts
// nothing.
type Certificates struct {
	// Problems is the list in which [problems.RefusedCertificates] is reported.
	Problems *problems.List
	// Refusals is incremented for each refused certificate.
	Refusals *atomic.Uint64

	mutex           sync.Mutex
	refusing        streak
	acceptedIssuers map[string]bool
	lastHost        string
	lastRefused     *x509.Certificate
}

// Handshake records the result of a TLS handshake, given the client's address, the certificates that it presented, and
// the handshake's error or nil. It ignores a handshake without a certificate, and a handshake whose connection broke.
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
	// Every client may read the status, and anyone may have written the certificate, so the problem quotes little of
	// it.
	name, reason := append(access.NamesOf(leaf), "")[0], "it is not valid for this port"
	switch {
	case isOutOfDate:
		reason = "it has expired, or is not valid yet"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		reason = "its CA is not trusted"
	}
	c.Problems.SetFor(holdsFor, problems.RefusedCertificates, "", fmt.Sprintf("%.64q", name), reason)
}
