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

// serverFile returns a file that `driftless certificates` has made for the servers, which share one host.
func (r *run) serverFile(name string) string {
	return filepath.Join(r.path("certificates"), "servers", r.processes.Host(1), name+".pem")
}

// clientContext returns the present addresses, with the files for clients.
func (r *run) clientContext() *contexts.Context {
	folder := filepath.Join(r.path("certificates"), "clients", "operator")
	return &contexts.Context{
		Servers:     r.processes.ClientAddresses(),
		CA:          filepath.Join(folder, "ca.pem"),
		Certificate: filepath.Join(folder, "client.pem"),
	}
}

// issue runs `driftless certificates`, which an older program may lack.
func (r *run) issue(ctx context.Context, flags ...string) error {
	words := append([]string{"certificates", "--dir", r.path("certificates")}, flags...)
	_, err := r.newOperator(r.Program).Run(ctx, words...)
	return err
}

// renew renews all certificates, and checks that each server presents its new one.
func (r *run) renew(ctx context.Context, _ *node) error {
	if err := r.issue(ctx, "--renew"); err != nil {
		return err
	}
	renewed, err := tls.LoadX509KeyPair(r.serverFile("server"), r.serverFile("server"))
	if err != nil {
		return err
	}
	security, err := r.clientContext().TLS()
	if err != nil {
		return err
	}
	for _, n := range r.nodes {
		if err := r.retry(ctx, func() error { return checkPresents(ctx, n.ClientAddress, security, renewed.Certificate[0]) }); err != nil {
			return err
		}
	}
	return r.connect(ctx)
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
