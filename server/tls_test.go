package server_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// An authority signs certificates for the loopback interface.
type authority struct {
	t           *testing.T
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newAuthority(t *testing.T) *authority {
	a := &authority{t: t}
	a.certificate, a.key = a.sign(&x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return a
}

func (a *authority) sign(template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	template.SerialNumber, template.Subject = big.NewInt(time.Now().UnixNano()), pkix.Name{CommonName: "test"}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, signer := a.certificate, a.key
	if parent == nil {
		parent, signer = template, key
	}
	bytes, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		a.t.Fatal(err)
	}
	certificate, err := x509.ParseCertificate(bytes)
	if err != nil {
		a.t.Fatal(err)
	}
	return certificate, key
}

// settings returns those of a member with a certificate of this authority.
func (a *authority) settings() *tls.Config {
	leaf, key := a.sign(&x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	roots := x509.NewCertPool()
	roots.AddCert(a.certificate)
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Raw}, PrivateKey: key}},
		RootCAs:      roots, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert,
	}
}

// A logBuffer holds what was logged.
type logBuffer struct {
	mutex sync.Mutex
	text  bytes.Buffer
}

func (n *logBuffer) Write(p []byte) (int, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.text.Write(p)
}

func (n *logBuffer) count(what string) int {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return strings.Count(n.text.String(), what)
}

// waitFor waits until a text was logged.
func (n *logBuffer) waitFor(t *testing.T, what string) {
	t.Helper()
	for end := time.Now().Add(testTimeout); n.count(what) == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%q was not logged, but\n%s", what, n.text.String())
		}
	}
}

var clusters atomic.Uint64 // each test's servers are of their own

// startSingleServer starts a server that is a cluster of its own.
func startSingleServer(t *testing.T, config *server.Config) (*server.Server, *logBuffer) {
	t.Helper()
	log := new(logBuffer)
	config.Directory, config.Logger = t.TempDir(), slog.New(slog.NewTextHandler(log, nil))
	s, err := server.New(config, new(register.Machine))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	initial := raft.Configuration{Voters: 1, Members: [raft.MaxMembers]raft.Member{{ID: 1, Incarnation: 1}}}
	if err := s.Bootstrap(t.Context(), &raft.Identity{Cluster: clusters.Add(1), Self: initial.Members[0]}, &initial); err != nil {
		t.Fatal(err)
	}
	return s, log
}

func TestConnectionsWithoutACertificateAreRefusedAndLoggedOnce(t *testing.T) {
	own := newAuthority(t)
	s, log := startSingleServer(t, &server.Config{TLS: own.settings()})
	intruders := map[string]func(){
		"first record does not look like a TLS handshake": func() {
			plain, err := net.Dial("tcp", s.Address())
			if err != nil {
				t.Fatal(err)
			}
			defer plain.Close()
			_, _ = plain.Write([]byte("DRFT and thirty-two bytes of a text"))
			_, _ = plain.Read(make([]byte, 100)) // until it is closed
		},
		"unknown authority": func() {
			settings := newAuthority(t).settings()
			settings.InsecureSkipVerify = true // it believes anything
			connection, err := tls.Dial("tcp", s.Address(), settings)
			if err == nil {
				_, err = connection.Read(make([]byte, 100))
				_ = connection.Close()
			}
			if err == nil {
				t.Error("a client with another authority's certificate was answered")
			}
		},
	}
	for reason, intrude := range intruders {
		for range 20 {
			intrude()
		}
		log.waitFor(t, reason)
		if count := log.count(reason); count != 1 {
			t.Errorf("%q was said %d times", reason, count)
		}
	}
}

func TestPlainHTTPOnThePeerPortIsToldToUseTheClientPort(t *testing.T) {
	s, _ := startSingleServer(t, &server.Config{TLS: newAuthority(t).settings()})
	response, err := http.Get("http://" + s.Address() + "/v1/keys/hello")
	if err != nil {
		t.Fatalf("got %v, want a response", err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusBadRequest || !bytes.Contains(body, []byte("use the client port")) {
		t.Errorf("got %s and %q, want status 400 and the advice to use the client port", response.Status, body)
	}
}

func TestTLSWithoutClientCertificatesIsRefused(t *testing.T) {
	settings := newAuthority(t).settings()
	for _, lax := range []tls.ClientAuthType{tls.NoClientCert, tls.RequestClientCert, tls.RequireAnyClientCert, tls.VerifyClientCertIfGiven} {
		settings.ClientAuth = lax
		s, err := server.New(&server.Config{Directory: t.TempDir(), TLS: settings}, new(register.Machine))
		if _, refused := errors.AsType[*server.ConfigError](err); !refused {
			t.Errorf("%v: %v", lax, errors.Join(err, s.Close(t.Context())))
		}
	}
}

func TestAMemberOfAnotherClusterLearnsWhyItIsRefused(t *testing.T) {
	t.Parallel()
	s, _ := startSingleServer(t, &server.Config{})
	other, log := startSingleServer(t, &server.Config{
		Peers: map[raft.ID]string{2: s.Address()}, ElectionTimeout: 100 * time.Millisecond,
	})
	stranger := raft.Configuration{Voters: 1, Learners: 2, Members: [raft.MaxMembers]raft.Member{{ID: 1, Incarnation: 1}, {ID: 2, Incarnation: 1}}}
	for other.Change(t.Context(), &stranger) != nil { // until it leads and has committed something
		time.Sleep(time.Millisecond)
	}
	log.waitFor(t, "this server belongs to cluster")
}
