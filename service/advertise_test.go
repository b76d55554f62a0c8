package service

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/driftless-raft/driftless/internal/certificate"
)

// A boundListener only has an address.
type boundListener struct{ net.Listener }

func (boundListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7400} }

func settingsFor(t *testing.T, hosts ...string) *tls.Config {
	t.Helper()
	ca, err := certificate.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	text, err := ca.Issue("server", hosts...)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}}
}

func TestTheHostNameIsAdvertisedOnlyIfMembersWouldRefuseTheIPAddress(t *testing.T) {
	const name, ip = "node1:7400", "10.0.0.1:7400"
	named := settingsFor(t, "node1")
	reloaded := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &named.Certificates[0], nil }
	byConnection := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		_ = hello.Conn.LocalAddr()
		return reloaded(hello)
	}
	forwardWith := func(settings *tls.Config) func(*Config) {
		return func(c *Config) { c.ForwardTLS = func() *tls.Config { return settings } }
	}
	for title, row := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"only the name":         {func(*Config) {}, name},
		"any port":              {func(c *Config) { c.Address = "node1:0" }, name},
		"a reloaded file":       {func(c *Config) { c.TLS = &tls.Config{GetCertificate: reloaded} }, name},
		"the name and the IP":   {func(c *Config) { c.TLS = settingsFor(t, "node1", "10.0.0.1") }, ip},
		"another name":          {func(c *Config) { c.TLS = settingsFor(t, "node2") }, ip},
		"plaintext":             {func(c *Config) { c.TLS = nil }, ip},
		"only a listener":       {func(c *Config) { c.Address = "" }, ip},
		"a fixed server name":   {forwardWith(&tls.Config{ServerName: "node1"}), ip},
		"its own verification":  {forwardWith(&tls.Config{InsecureSkipVerify: true}), ip},
		"a callback that fails": {func(c *Config) { c.TLS = &tls.Config{GetCertificate: byConnection} }, ip},
		"a given address":       {func(c *Config) { c.Server.ClientAddress = "proxy:1" }, "proxy:1"},
	} {
		c := &Config{Address: name, Listener: boundListener{}, TLS: named}
		row.change(c)
		if c.setDefaults(); c.Server.ClientAddress != row.want {
			t.Errorf("%s: got %s, want %s", title, c.Server.ClientAddress, row.want)
		}
	}
}
