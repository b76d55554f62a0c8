package certificates_test

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// These tests give the files of `driftless certificates` to the library's LoadTLS methods.

const (
	serverFiles = "servers/127.0.0.1"
	clientFiles = "clients/shop"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("got %v, want no error", err)
	}
}

// issueInto writes new certificates for a server and a client. The first call for a directory creates its CAs.
func issueInto(t *testing.T, directory string) string {
	t.Helper()
	command := &certificates.Command{Dir: directory, Server: []string{"127.0.0.1"}, Client: []string{"shop"}}
	succeed(t, command.Run(cli.Streams{Out: io.Discard, Err: io.Discard}))
	return directory
}

func loadForBothEnds(t *testing.T, directory string, logger *slog.Logger) (*service.Config, *client.Config) {
	t.Helper()
	serving, asking := &service.Config{Server: server.Config{Logger: logger}}, new(client.Config)
	succeed(t, serving.LoadTLS(filepath.Join(directory, serverFiles)))
	succeed(t, asking.LoadTLS(filepath.Join(directory, clientFiles)))
	return serving, asking
}

// presentedTo returns the certificate that each end presents in a handshake, and the error of the accepting end.
func presentedTo(accepting, dialling *tls.Config) (byAcceptor, byDialler *x509.Certificate, err error) {
	here, there := net.Pipe()
	dialling = dialling.Clone()
	dialling.ServerName = "127.0.0.1"
	acceptor, dialler, ended := tls.Server(here, accepting), tls.Client(there, dialling), make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(io.Discard, dialler) // The first read shakes hands, and the last one gets any refusal.
	}()
	err = acceptor.Handshake()
	_ = here.Close()
	<-ended
	if err != nil {
		return nil, nil, err
	}
	return dialler.ConnectionState().PeerCertificates[0], acceptor.ConnectionState().PeerCertificates[0], nil
}

func TestAClusterAndItsClientWorkWithTheIssuedFiles(t *testing.T) {
	directory := issueInto(t, t.TempDir())
	_, asking := loadForBothEnds(t, directory, nil)
	c := servicetest.StartCluster(t, asking.TLS, func(_ raft.ID, config *service.Config) {
		succeed(t, config.LoadTLS(filepath.Join(directory, serverFiles)))
	})
	for _, s := range c.Services {
		asking.Servers = append(asking.Servers, s.Address())
	}
	shop, err := client.New(asking)
	succeed(t, err)
	defer func() { _ = shop.Close() }()
	_, err = shop.Put(c.Context(), "key", []byte("value"))
	succeed(t, err)
	_, err = c.Services[1].StatusAt(c.Context(), c.Services[2].Address()) // This connection uses ForwardTLS.
	succeed(t, err)
}

func TestEachPortAdmitsOnlyTheCertificatesOfItsOwnCA(t *testing.T) {
	serving, asking := loadForBothEnds(t, issueInto(t, t.TempDir()), nil)
	_, stranger := loadForBothEnds(t, issueInto(t, t.TempDir()), nil)
	for name, row := range map[string]struct {
		port, caller *tls.Config
		want         bool
	}{
		"a client at the client port":    {serving.TLS, asking.TLS, true},
		"a peer at the peer port":        {serving.Server.TLS, serving.Server.TLS, true},
		"a client at the peer port":      {serving.Server.TLS, asking.TLS, false},
		"a client of another cluster":    {serving.TLS, stranger.TLS, false},
		"a client without a certificate": {serving.TLS, new(tls.Config), false},
	} {
		caller := row.caller.Clone()
		caller.InsecureSkipVerify = true // Only the port may refuse.
		if _, _, err := presentedTo(row.port, caller); (err == nil) != row.want {
			t.Errorf("%s: got %v, want it admitted: %t", name, err, row.want)
		}
	}
}

func TestNewConnectionsUseRotatedCertificates(t *testing.T) {
	directory := issueInto(t, t.TempDir())
	serving, asking := loadForBothEnds(t, directory, nil)
	presented := func() map[string]*x509.Certificate {
		ofServer, ofClient, err := presentedTo(serving.TLS, asking.TLS)
		succeed(t, err)
		ofPeer, _, err := presentedTo(serving.Server.TLS, serving.Server.TLS)
		succeed(t, err)
		return map[string]*x509.Certificate{"server.pem": ofServer, "client.pem": ofClient, "peer.pem": ofPeer}
	}
	before := presented()
	issueInto(t, directory)
	for file, got := range presented() {
		if got.Equal(before[file]) {
			t.Errorf("%s: got the certificate from before the rotation, want the new one", file)
		}
	}
}

func TestADamagedFileLeavesThePreviousCertificateInUseAndIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	directory := issueInto(t, t.TempDir())
	serving, asking := loadForBothEnds(t, directory, slog.New(slog.NewTextHandler(&log, nil)))
	clitest.WriteText(t, filepath.Join(directory, serverFiles, "server.pem"), "damaged")
	for range 2 {
		_, _, err := presentedTo(serving.TLS, asking.TLS)
		succeed(t, err)
	}
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "server.pem") {
		t.Errorf("got the log %q, want one warning about server.pem", got)
	}
}

func TestLoadTLSNamesAMissingFile(t *testing.T) {
	for _, file := range []string{"server.pem", "ca.pem", "peer.pem", "peer-ca.pem"} {
		directory := filepath.Join(issueInto(t, t.TempDir()), serverFiles)
		missing := filepath.Join(directory, file)
		succeed(t, os.Remove(missing))
		if err := new(service.Config).LoadTLS(directory); err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("got %v, want an error that names %s", err, missing)
		}
	}
}

func TestLoadTLSRefusesOneCAForBothPorts(t *testing.T) {
	directory := filepath.Join(issueInto(t, t.TempDir()), serverFiles)
	clitest.WriteText(t, filepath.Join(directory, "peer-ca.pem"), clitest.ReadText(t, directory, "ca.pem"))
	const want = "a client could pose as a server"
	if err := new(service.Config).LoadTLS(directory); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
