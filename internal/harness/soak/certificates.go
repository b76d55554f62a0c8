package soak

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// serverFile returns a file that `driftless certificates` has made for the servers, which share one certificate.
func (r *run) serverFile(name string) string {
	return filepath.Join(r.path("certificates"), "servers", r.hosts[0], name+".pem")
}

// clientContext returns the members' present addresses, with the files for clients.
func (r *run) clientContext() *contexts.Context {
	folder := filepath.Join(r.path("certificates"), "clients", "operator")
	return &contexts.Context{
		Servers:     r.clientAddresses(),
		CA:          filepath.Join(folder, "ca.pem"),
		Certificate: filepath.Join(folder, "client.pem"),
	}
}

// issue runs `driftless certificates`, which an older program may lack.
func (r *run) issue(flags ...string) {
	_, err := r.newOperator(r.Program).Run(r.ctx, append([]string{"certificates", "--dir", r.path("certificates")}, flags...)...)
	r.must(err)
}

// renew renews all certificates, and checks that each server presents its new one.
func (r *run) renew(*node) {
	r.issue("--renew")
	renewed, err := tls.LoadX509KeyPair(r.serverFile("server"), r.serverFile("server"))
	r.must(err)
	security, err := r.clientContext().TLS()
	r.must(err)
	for _, n := range r.members {
		r.retry(func() error { return checkPresents(r.ctx, n.ClientAddress, security, renewed.Certificate[0]) })
	}
	r.connect()
}

// checkPresents returns an error unless a server presents a certificate to a new connection.
func checkPresents(ctx context.Context, address string, security *tls.Config, certificate []byte) error {
	security = security.Clone()
	security.VerifyConnection = func(s tls.ConnectionState) error {
		if !bytes.Equal(s.PeerCertificates[0].Raw, certificate) {
			return fmt.Errorf("the server at %s does not present its renewed certificate", address)
		}
		return nil
	}
	connection, err := (&tls.Dialer{NetDialer: &net.Dialer{Timeout: proccluster.Timeout}, Config: security}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return connection.Close()
}
