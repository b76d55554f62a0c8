package client

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"slices"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/contexts"
)

// LoadContext returns a [Config] with the server addresses and certificates of a context of the command line, as
// `driftless up` and `driftless context add` create it. An empty name selects the context that the command line uses:
// the one that the environment variable DRIFTLESS_CONTEXT names, or else the current context. LoadContext returns an
// error if there is no such context, if the variable is set but empty, or if the certificates can't be loaded.
//
// If the command line has already used the context, [Config.Cluster] is set to the cluster that it found. A context of
// `driftless up` sets no cluster ID, because its certificates fit no other cluster.
//
// If the certificate's file is rotated, the client presents the new certificate on its next connections, unless you
// have put a certificate of your own into [Config.TLS].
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
		config.TLS.GetClientCertificate = nil // It would override a certificate that the application sets.
	}
	return config, nil
}

// LoadTLS sets TLS from the files client.pem and ca.pem in a directory, as `driftless certificates` writes them for each
// client. It returns an error if they are missing or invalid. New connections present a rotated client.pem, but a new
// ca.pem needs a new client. If a file becomes invalid, the previous certificate stays in use, with a warning in the
// default log of package slog.
func (c *Config) LoadTLS(directory string) error {
	own, err := certificate.OpenIssued(directory, "client.pem", "ca.pem", nil)
	if err == nil {
		c.TLS = own.ClientConfig()
	}
	return err
}

// security returns the TLS settings for the client's connections. They reload a context's certificate when it is
// rotated, unless the application has chosen another certificate.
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
