package main

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// issueCertificate makes the files of a certificate that is good for 127.0.0.1 alone.
func (u *user) issueCertificate() certificate.Files {
	u.Helper()
	files := certificate.Files{Authority: filepath.Join(u.home, "authority"), Certificate: filepath.Join(u.home, "certificate")}
	authority, err := certificate.NewAuthority("test")
	if err != nil {
		u.Fatal(err)
	}
	issued, err := authority.Issue("test", "127.0.0.1")
	if err != nil {
		u.Fatal(err)
	}
	for path, text := range map[string][]byte{files.Authority: authority.PEM(), files.Certificate: issued} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			u.Fatal(err)
		}
	}
	return files
}

// The user can reach one server only, as by `kubectl port-forward`. The advertised addresses work only between the
// servers.
func TestAWayToOneServerIsEnoughForCommands(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	files := u.issueCertificate()
	reloader, err := certificate.Open(files, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	c := servicetest.StartCluster(t, reloader.ClientConfig(), func(_ raft.ID, config *service.Config) {
		if config.Listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		_, port, _ := net.SplitHostPort(config.Listener.Addr().String())
		config.Server.ClientAddress = net.JoinHostPort("localhost", port)
		config.TLS = reloader.ServerConfig()
		config.ForwardTLS = func() *tls.Config {
			between := reloader.ClientConfig()
			between.ServerName = "127.0.0.1"
			return between
		}
	})
	c.Leader()
	for id, s := range c.Services {
		u.mustRun(fmt.Sprintf("context add through-%d %s --ca %s --certificate %s", id, s.Address(), files.Authority, files.Certificate))
		u.mustRun(fmt.Sprintf("kv put key %d", id))
		if got := u.mustRun("kv get key"); got != fmt.Sprint(id) {
			t.Errorf("through server %d: %q", id, got)
		}
		if now := u.status(); now.Answering != 3 {
			t.Errorf("through server %d: %+v", id, now.Servers)
		}
		if got := u.mustRun("cluster snapshot"); strings.Count(got, "has a snapshot") != 3 {
			t.Errorf("through server %d: %s", id, got)
		}
	}
}
