package failures

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/problems"
)

const (
	// issuersMax is how many accepted issuers are remembered. It bounds the memory of a port that accepts certificates
	// without verifying them, where clients can invent any number of issuers.
	issuersMax = 64
	// outOfDateMax is how many clients with an out-of-date certificate are listed by name, so that a whole fleet of
	// them does not crowd out other problems.
	outOfDateMax = 4
	// outOfDateMemory is how long such a client stays listed if it does not come back. It covers a daily job.
	outOfDateMemory = 25 * time.Hour

	outOfDateReason = "it has expired, or is not valid yet"
)

// Certificates counts the client certificates that a port refuses, and reports those that point to a problem.
//
// An out-of-date certificate of a trusted CA belongs to one of the cluster's own clients, which may call very rarely.
// It is reported at its first refusal, until the port accepts that name again or [outOfDateMemory] has passed.
//
// Other refusals are reported only while they keep happening. A health check presents no certificate, so it is not
// counted. A single stray client, such as a client of another cluster, is counted but causes no problem report, however
// long it tries. So a refusal counts towards the problem only if the port has accepted the certificate's issuer before,
// or if the client differs from the last client that was refused.
//
// The exported fields must be set before the first use. Certificates is safe for concurrent use. A nil pointer counts
// nothing.
type Certificates struct {
	// Problems is the list in which [problems.RefusedCertificates] is reported.
	Problems *problems.List
	// Refusals is incremented for each refused certificate.
	Refusals *atomic.Uint64
	// TLS holds the settings of the port. It may be nil.
	TLS *tls.Config

	mutex           sync.Mutex
	refusing        streak
	acceptedIssuers map[string]bool
	lastHost        string
	lastRefused     *x509.Certificate
	outOfDate       map[string]refusal // The keys are names, as nameOf returns them.
}

// A refusal is the last one of a name whose certificate is out of date.
type refusal struct {
	at time.Time
	// holdsFor is how long the refusal is reported even if the name is accepted meanwhile, because other instances of
	// the application may have valid certificates with the same name.
	holdsFor time.Duration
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
		c.refused(host, presented[0], c.causeOf(presented, err))
	}
}

// causeOf returns a handshake's error, unless that error blames the dates of a certificate that the port would refuse
// at any time. If the settings have no CAs because a callback verifies or supplies them, the error is believed.
func (c *Certificates) causeOf(presented []*x509.Certificate, err error) error {
	if !access.IsOutOfDate(err) || c.TLS == nil || c.TLS.ClientCAs == nil {
		return err
	}
	options := x509.VerifyOptions{Roots: c.TLS.ClientCAs, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	return cmp.Or(access.Verify(presented, options), err)
}

func issuerOf(c *x509.Certificate) string { return string(c.RawIssuer) + string(c.AuthorityKeyId) }

// nameOf returns a certificate's name for the status. Every client may read the status, and anyone may have written the
// certificate, so the name is quoted and short.
func nameOf(c *x509.Certificate) string {
	return fmt.Sprintf("%.64q", append(access.NamesOf(c), "")[0])
}

func (c *Certificates) accepted(leaf *x509.Certificate) {
	name := nameOf(leaf)
	c.mutex.Lock()
	if c.acceptedIssuers == nil || len(c.acceptedIssuers) >= issuersMax {
		c.acceptedIssuers = map[string]bool{}
	}
	c.acceptedIssuers[issuerOf(leaf)] = true
	last, isListed := c.outOfDate[name]
	delete(c.outOfDate, name)
	c.mutex.Unlock()
	if !isListed {
		return
	}
	if left := last.holdsFor - time.Since(last.at); left > 0 {
		c.Problems.SetFor(left, problems.RefusedCertificates, name, name, outOfDateReason)
	} else {
		c.Problems.Clear(problems.RefusedCertificates, name)
	}
}

func (c *Certificates) refused(host string, leaf *x509.Certificate, err error) {
	c.Refusals.Add(1)
	name := nameOf(leaf)
	isOutOfDate := access.IsOutOfDate(err)
	var holdsFor time.Duration
	var subject string
	c.mutex.Lock()
	if isOutOfDate || c.acceptedIssuers[issuerOf(leaf)] || host != c.lastHost || !leaf.Equal(c.lastRefused) {
		holdsFor = c.refusing.add(failure{at: time.Now()})
	}
	c.lastHost, c.lastRefused = host, leaf
	if isOutOfDate && c.listOutOfDate(name, max(holdsFor, shortestQuiet)) {
		subject = name
		holdsFor = outOfDateMemory
	}
	c.mutex.Unlock()
	if holdsFor == 0 {
		return
	}
	reason := "it is not valid for this port"
	switch {
	case isOutOfDate:
		reason = outOfDateReason
	case errors.As(err, new(x509.UnknownAuthorityError)):
		reason = "its CA is not trusted"
	}
	c.Problems.SetFor(holdsFor, problems.RefusedCertificates, subject, name, reason)
}

// listOutOfDate records the refusal of a name, unless too many other names are listed. The caller holds the mutex.
func (c *Certificates) listOutOfDate(name string, holdsFor time.Duration) (isListed bool) {
	if c.outOfDate == nil {
		c.outOfDate = map[string]refusal{}
	}
	maps.DeleteFunc(c.outOfDate, func(other string, r refusal) bool { return other == name || time.Since(r.at) >= outOfDateMemory })
	if len(c.outOfDate) >= outOfDateMax {
		return false
	}
	c.outOfDate[name] = refusal{at: time.Now(), holdsFor: holdsFor}
	return true
}
