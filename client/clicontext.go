package client

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"slices"

	"github.com/driftless-raft/driftless/internal/contexts"
)

// LoadContext returns the addresses and certificates of a context of the command line, as `driftless up` and
// `driftless context add` write it. An empty name stands for the context that commands use: that of the environment
// variable DRIFTLESS_CONTEXT, or else the current one. If commands have used the context, the result names their cluster.
// A context of `driftless up` names none: its certificates fit no other cluster.
//
// If the file of the certificate is renewed, the client uses the new one for its next connections.
func LoadContext(name string) (*Config, error) {
	known, err := contexts.Load(cmp.Or(name, os.Getenv("DRIFTLESS_CONTEXT")))
	if err != nil {
		return nil, fmt.Errorf("driftless: %w", err)
	}
	security, err := known.TLS()
	if err != nil {
		return nil, fmt.Errorf("driftless: context %s: %w", known.Name, err)
	}
	config := &Config{Servers: known.Servers, Cluster: known.Cluster, renewing: security}
	if security != nil {
		config.TLS = security.Clone()
		config.TLS.Certificates = slices.Clone(security.Certificates)
		config.TLS.GetClientCertificate = nil // It would override a certificate that the program puts there.
	}
	return config, nil
}

// security returns the TLS settings. They renew a context's certificate, unless the program has chosen another.
func (c *Config) security() *tls.Config {
	isSame := func(a, b tls.Certificate) bool { return a.Leaf == b.Leaf }
	if c.renewing == nil || c.TLS.GetClientCertificate != nil ||
		!slices.EqualFunc(c.TLS.Certificates, c.renewing.Certificates, isSame) {
		return c.TLS
	}
	settings := c.TLS.Clone()
	settings.GetClientCertificate = c.renewing.GetClientCertificate
	return settings
}
