package port

import (
	"crypto/x509"
	"errors"
	"net"
	"time"
)

var errCertificateExpired = errors.New("the client's certificate has expired")

// An expiringConnection lies below TLS, and ends when the client's certificate does. Its timer is for an idle
// connection. Each transfer reads the clock too, since a timer is late after a pause, or when the time of day is set.
type expiringConnection struct {
	net.Conn
	until time.Time
	timer *time.Timer // nil: it does not expire
}

// expireWith is called once, before other goroutines get the connection.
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

// NetConn returns the connection below.
func (c *expiringConnection) NetConn() net.Conn { return c.Conn }

// Close implements [net.Conn].
func (c *expiringConnection) Close() error {
	if c.timer != nil {
		c.timer.Stop()
	}
	return c.Conn.Close()
}
