package samples

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/service/internal/expect"
)

// SelfSignedTLS returns TLS settings with a self-signed certificate for the host of test server 1. The settings also
// trust that certificate, so they work for both ends of a connection. The certificate expires an hour after time.Now,
// which is virtual time in a synctest bubble. Session tickets are disabled, because sending them would block on a pipe
// that the client does not read.
func SelfSignedTLS(t *testing.T) *tls.Config {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(memhosts.Host(1))}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(strings.NewReader(strings.Repeat("serial", 10)), template, template, public, private)
	expect.Success(t, err)
	certificate, _ := x509.ParseCertificate(der)
	pool := x509.NewCertPool()
	pool.AddCert(certificate)
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}, RootCAs: pool,
		SessionTicketsDisabled: true,
	}
}
