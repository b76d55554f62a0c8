package admin

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
)

// callbackTimeout ends the context of the certificate callbacks that wait, so that a scrape of the metrics does not time out.
const callbackTimeout = 2 * time.Second

// presentedCertificates returns the certificate that is presented now for each use, as far as that is known. All uses are
// asked at once, so that a callback that waits takes no time from the others.
func (c *Config) presentedCertificates(ctx context.Context) map[string]*x509.Certificate {
	ctx, cancel := context.WithTimeout(ctx, callbackTimeout)
	defer cancel()
	presented := map[string]*x509.Certificate{}
	var mutex sync.Mutex
	var askers sync.WaitGroup
	for use, settings := range c.Certificates {
		askers.Go(func() {
			if leaf := presentedBy(ctx, settings); leaf != nil {
				mutex.Lock()
				defer mutex.Unlock()
				presented[use] = leaf
			}
		})
	}
	askers.Wait()
	return presented
}

// reportsCertificates is false under 'driftless serve', which checks its files itself, because they have the CAs too.
func (c *Config) reportsCertificates() bool {
	return !c.problems().IsReserved(problems.ExpiringCertificate)
}

// reportCertificates puts the certificates that expire soon, or are not valid, on the server's list of problems. The
// alert relies on that list, because only the server knows a certificate's lifetime.
func (c *Config) reportCertificates(presented map[string]*x509.Certificate) {
	list := c.problems()
	for use, leaf := range presented {
		found, text := problems.OfValidity("the certificate for "+use, leaf, time.Now())
		for _, kind := range []*problems.Kind{problems.ExpiringCertificate, problems.InvalidCertificate} {
			if kind == found {
				list.Set(kind, use, text)
			} else {
				list.Clear(kind, use)
			}
		}
	}
}

// presentedBy returns the certificate that is presented now, or nil if that is unknown. A callback may rightly rely on
// the TCP connection and the server name of a real client, so its panic is not reported as a bug of the application.
func presentedBy(ctx context.Context, settings *tls.Config) *x509.Certificate {
	if settings == nil {
		return nil
	}
	var shown *tls.Certificate
	if settings.GetCertificate != nil {
		shakeHands(ctx, func(h *tls.ClientHelloInfo) { shown, _ = settings.GetCertificate(h) }, func(*tls.CertificateRequestInfo) {})
	}
	if shown == nil && len(settings.Certificates) > 0 {
		shown = &settings.Certificates[0]
	}
	if shown == nil && settings.GetClientCertificate != nil { // settings for peers serve through GetConfigForClient
		shakeHands(ctx, func(*tls.ClientHelloInfo) {}, func(r *tls.CertificateRequestInfo) { shown, _ = settings.GetClientCertificate(r) })
	}
	if shown == nil || len(shown.Certificate) == 0 {
		return nil
	}
	leaf, _ := x509.ParseCertificate(shown.Certificate[0]) // It is nil after an error.
	return leaf
}

// shakeHands runs a TLS handshake within this process, and calls a function where each end chooses its certificate. Only
// package tls can give their arguments a context. A callback that panicked for lack of one could leave its mutex locked or
// its [sync.Once] used up, and then fail the handshakes of real clients.
func shakeHands(ctx context.Context, atServer func(*tls.ClientHelloInfo), atClient func(*tls.CertificateRequestInfo)) {
	serverEnd, clientEnd := net.Pipe()
	server := tls.Server(serverEnd, &tls.Config{
		ClientAuth: tls.RequestClientCert, SessionTicketsDisabled: true,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			_ = hosting.Shield("GetCertificate", func() { atServer(hello) })
			return placeholderCertificate()
		},
	})
	client := tls.Client(clientEnd, &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // The server is the one above.
		GetClientCertificate: func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			_ = hosting.Shield("GetClientCertificate", func() { atClient(request) })
			return &tls.Certificate{}, nil
		},
	})
	var ends sync.WaitGroup
	for _, end := range []*tls.Conn{server, client} {
		ends.Go(func() {
			// Only the calls matter, and not the outcome. Closing the pipe ends the other end's handshake too.
			_ = end.HandshakeContext(ctx)
			_ = end.NetConn().Close()
		})
	}
	ends.Wait()
}

// placeholderCertificate lets the handshake of [shakeHands] go on until the client is asked for its certificate.
var placeholderCertificate = sync.OnceValues(func() (*tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, err
})
