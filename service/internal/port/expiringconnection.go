package port

import (
	"crypto/x509"
	"errors"
	"net"
	"time"
)

var errCertificateExpired = errors.New("the client's certificate has expired")

// An expiringConnection lies below TLS, and closes when the client's certificate expires. A timer closes an idle
// connection. Each read and write also checks the clock, because the timer fires late if the server was paused or the
// wall clock was set forward.
type expiringConnection struct {
	net.Conn
	until time.Time
	// timer is nil if the connection does not expire.
	timer *time.Timer
}

// expireWith makes the connection expire with a certificate, unless the certificate is nil. It may be called only once,
// and before other goroutines get the connection.
func (c *expiringConnection) expireWith(caller *x509.Certificate) {
	if caller != nil {
		c.until, c.timer = caller.NotAfter, time.AfterFunc(time.Until(caller.NotAfter), func() { _ = c.Conn.Close() })
	}
}

func (c *expiringConnection) hasExpired() bool { return c.timer != nil && time.Now().After(c.until) }

func (c *expiringConnection) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	if c.hasExpired() {
		return 0, errors.Join(errCertificateExpired, c.Close())
	}
	return n, err
}

func (c *expiringConnection) Write(data []byte) (int, error) {
	if c.hasExpired() {
		return 0, errors.Join(errCertificateExpired, c.Close())
	}
	return c.Conn.Write(data)
}

// NetConn returns the wrapped connection.
func (c *expiringConnection) NetConn() net.Conn { return c.Conn }

// Close implements [net.Conn].
func (c *expiringConnection) Close() error {
	if c.timer != nil {
		c.timer.Stop()
	}
	return c.Conn.Close()
}
