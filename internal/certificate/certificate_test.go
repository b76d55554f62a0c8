package certificate_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// issued writes an authority's certificate and one that it has signed.
func issued(t *testing.T, folder, name string, hosts ...string) certificate.Files {
	t.Helper()
	a, err := certificate.NewAuthority(name)
	if err != nil {
		t.Fatal(err)
	}
	own, err := a.Issue(name, hosts...)
	if err != nil {
		t.Fatal(err)
	}
	f := certificate.Files{Authority: filepath.Join(folder, name+"-ca.pem"), Certificate: filepath.Join(folder, name+".pem")}
	for path, text := range map[string][]byte{f.Authority: a.PEM(), f.Certificate: own} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

func open(t *testing.T, f certificate.Files) *certificate.Reloader {
	t.Helper()
	k, err := certificate.Open(f, func(err error) { t.Log(err) })
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// handshake runs a TLS handshake, and returns the errors of both sides.
func handshake(t *testing.T, accepting, connecting *tls.Config) (accepted, connected error) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	b, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	a, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	for _, side := range []net.Conn{a, b} {
		if err := side.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	done := make(chan error, 1)
	go func() {
		s := tls.Server(a, accepting)
		err := s.Handshake()
		if err == nil {
			_, err = s.Write([]byte{1})
		}
		done <- err
		_ = a.Close()
	}()
	c := tls.Client(b, connecting)
	connected = c.Handshake()
	if connected == nil { // whether the other side agrees is known by what it sends
		_, connected = c.Read(make([]byte, 1))
	}
	_ = b.Close()
	return <-done, connected
}

func TestPeersKnowEachOtherByTheirAuthority(t *testing.T) {
	folder := t.TempDir()
	peer, client := open(t, issued(t, folder, "peer")), open(t, issued(t, folder, "client"))
	if a, c := handshake(t, peer.PeerConfig(), peer.PeerConfig()); a != nil || c != nil {
		t.Errorf("two peers: %v, %v", a, c)
	}
	if a, _ := handshake(t, peer.PeerConfig(), client.PeerConfig()); a == nil {
		t.Error("a client is taken for a peer")
	}
	if _, c := handshake(t, client.PeerConfig(), peer.PeerConfig()); c == nil {
		t.Error("a peer takes a client for one")
	}
	if a, _ := handshake(t, peer.ServerConfig(), &tls.Config{InsecureSkipVerify: true}); a == nil {
		t.Error("a peer without a certificate is accepted")
	}
}

func TestOnlyACertificateOfATrustedCAIsCalledExpired(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		a, err := certificate.NewAuthority("ours")
		if err != nil {
			t.Fatal(err)
		}
		own, err := a.IssueFor(time.Second, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, "job")
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(own, own)
		if err != nil {
			t.Fatal(err)
		}
		stranger, ours := issued(t, folder, "stranger"), issued(t, folder, "ours")
		if err := os.WriteFile(ours.Authority, a.PEM(), 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		for files, want := range map[certificate.Files]string{ours: "has expired", stranger: "unknown authority"} {
			err := open(t, files).ServerConfig().VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{pair.Leaf}})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	})
}

func TestAPeerMustHaveTheNameIfThereIsOne(t *testing.T) {
	folder := t.TempDir()
	named := issued(t, folder, "named", "peer.example")
	with := open(t, named)
	named.Name = "peer.example"
	if a, c := handshake(t, open(t, named).PeerConfig(), with.PeerConfig()); a != nil || c != nil {
		t.Errorf("with the name: %v, %v", a, c)
	}
	named.Name = "other.example"
	if a, _ := handshake(t, open(t, named).PeerConfig(), with.PeerConfig()); a == nil {
		t.Error("a certificate without the name is accepted")
	}
}

func TestCertificatesAreRenewedWithoutARestart(t *testing.T) {
	folder := t.TempDir()
	files := issued(t, folder, "peer")
	var failures []error
	running, err := certificate.Open(files, func(err error) { failures = append(failures, err) })
	if err != nil {
		t.Fatal(err)
	}
	settings := running.PeerConfig()
	before := open(t, issued(t, t.TempDir(), "peer")) // another authority of the same name
	if a, _ := handshake(t, settings, before.PeerConfig()); a == nil {
		t.Fatal("an unknown authority is trusted")
	}
	renewed := issued(t, folder, "peer")
	later := time.Now().Add(time.Second) // than any file system's clock can tell apart
	if err := errors.Join(os.Chtimes(renewed.Authority, later, later), os.Chtimes(renewed.Certificate, later, later)); err != nil {
		t.Fatal(err)
	}
	if a, c := handshake(t, settings, open(t, renewed).PeerConfig()); a != nil || c != nil {
		t.Errorf("after a renewal: %v, %v", a, c)
	}
	if len(failures) != 0 {
		t.Errorf("failures: %v", failures)
	}
	if err := os.WriteFile(files.Certificate, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if a, c := handshake(t, settings, settings); a != nil || c != nil {
		t.Errorf("with a damaged file: %v, %v", a, c)
	}
	if len(failures) != 1 {
		t.Errorf("a damaged file was told of %d times: %v", len(failures), failures)
	}
}

func TestACertificateThatCouldNotBeReadIsTriedAgain(t *testing.T) {
	folder := t.TempDir()
	files := issued(t, folder, "peer")
	k, err := certificate.Open(files, func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	settings := k.PeerConfig()
	renewed := open(t, issued(t, folder, "peer")).PeerConfig()
	text, err := os.ReadFile(files.Certificate)
	if err != nil {
		t.Fatal(err)
	}
	later := time.Now().Add(time.Second)
	for _, now := range [][]byte{make([]byte, len(text)), text} { // which the file system's clock can't tell apart
		if err := errors.Join(os.WriteFile(files.Certificate, now, 0o600), os.Chtimes(files.Certificate, later, later)); err != nil {
			t.Fatal(err)
		}
		_, _ = handshake(t, settings, renewed) // has the files looked at
	}
	if a, c := handshake(t, settings, renewed); a != nil || c != nil {
		t.Errorf("when it could be read again: %v, %v", a, c)
	}
}

func TestInvalidFilesAreRefusedByName(t *testing.T) {
	folder := t.TempDir()
	good := issued(t, folder, "peer")
	empty := filepath.Join(folder, "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, bad := range map[string]certificate.Files{
		"no file":        {Authority: good.Authority, Certificate: filepath.Join(folder, "none")},
		"no authority":   {Authority: empty, Certificate: good.Certificate},
		"no certificate": {Authority: good.Authority, Certificate: empty},
	} {
		if _, err := certificate.Open(bad, nil); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
