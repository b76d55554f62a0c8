package service_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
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

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// selfSigned returns settings for both sides, with a certificate that only they trust.
func selfSigned(t *testing.T) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(certificate)
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		RootCAs:      pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
	}
}

// A logBuffer is a log that can be read while it is written.
type logBuffer struct {
	mutex sync.Mutex
	text  bytes.Buffer
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.text.Write(line)
}

func (b *logBuffer) String() string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.text.String()
}

func TestClientsWithoutAValidCertificateAreRefusedAndLoggedOnce(t *testing.T) {
	t.Parallel()
	var log logBuffer
	own := selfSigned(t)
	c := servicetest.StartCluster(t, own, func(_ raft.ID, config *service.Config) {
		config.Server.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	at := c.Services[c.Follower()].Address()

	for _, protocols := range [][]string{nil, {"http/1.1"}, {"h2", "http/1.1"}} { // the last is what curl offers
		settings := own.Clone()
		settings.NextProtos = protocols
		friend := http.Client{Transport: &http.Transport{TLSClientConfig: settings}}
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "https://"+at+"/v1/keys/name", strings.NewReader("Ada"))
		response, err := friend.Do(request)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("a client that offers %q: %v, %v", protocols, response, err)
		}
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
		friend.CloseIdleConnections()
	}

	untrusted := selfSigned(t)
	untrusted.RootCAs = own.RootCAs
	for name, security := range map[string]credentials.TransportCredentials{
		"without TLS": insecure.NewCredentials(), "with an unknown certificate": credentials.NewTLS(untrusted),
	} {
		for range 5 {
			connection, err := grpc.NewClient("passthrough:///"+at, grpc.WithTransportCredentials(security))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := api.NewKeyValueClient(connection).Get(t.Context(), &api.GetRequest{Key: "name"}); err == nil {
				t.Errorf("a client %s was served", name)
			}
			_ = connection.Close()
		}
	}
	for _, words := range []string{"does not speak TLS", "failed to verify certificate"} {
		c.Until("the log says: "+words, func() bool { return strings.Contains(log.String(), words) })
		if said := strings.Count(log.String(), words); said != 1 {
			t.Errorf("the log says %d times: %s\n%s", said, words, log.String())
		}
	}
}

func TestANewAuthorityIsTrustedWithoutARestart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	before, after := selfSigned(t), selfSigned(t)
	var now atomic.Pointer[tls.Config]
	now.Store(before)
	c := servicetest.StartCluster(t, before, func(_ raft.ID, config *service.Config) {
		config.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return now.Load(), nil }}
		config.ForwardTLS = now.Load
	})
	follower := c.Follower()
	now.Store(after)
	client := http.Client{Transport: &http.Transport{TLSClientConfig: after}}
	defer client.CloseIdleConnections()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "https://"+c.Services[follower].Address()+"/v1/keys/name", strings.NewReader("Ada"))
	if err != nil {
		t.Fatal(err)
	}
	response, err := client.Do(request) // the follower forwards it
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		said, _ := io.ReadAll(response.Body)
		t.Errorf("%s: %s", response.Status, said)
	}
}

func TestAServerThatCantForwardARequestReturnsTheCause(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	own, other := selfSigned(t), selfSigned(t)
	c := servicetest.StartCluster(t, own, func(_ raft.ID, config *service.Config) {
		config.ForwardTLS = func() *tls.Config { return other }
	})
	leader, follower := c.Leader(), c.Follower()
	_, err := api.NewKeyValueClient(c.Dial(follower)).Put(requestFor(c, c.Services[leader]), &api.PutRequest{Key: "key"})
	if reasonIn(err) != "NO_LEADER" || !strings.Contains(err.Error(), "failed to verify certificate") {
		t.Error(err)
	}
}

// newIssuer returns a function that issues certificates of one authority, as TLS settings for both sides.
func newIssuer(t *testing.T) func(name string, hosts ...string) *tls.Config {
	t.Helper()
	authority, err := certificate.NewAuthority("clients")
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority.PEM())
	return func(name string, hosts ...string) *tls.Config {
		text, err := authority.Issue(name, hosts...)
		if err != nil {
			t.Fatal(err)
		}
		own, err := tls.X509KeyPair(text, text)
		if err != nil {
			t.Fatal(err)
		}
		return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: trusted, ClientCAs: trusted, ClientAuth: tls.RequireAndVerifyClientCert}
	}
}

func TestOnlyOperatorsMayChangeTheCluster(t *testing.T) {
	t.Parallel()
	issue := newIssuer(t)
	c := servicetest.StartCluster(t, issue("server", "127.0.0.1"), func(_ raft.ID, config *service.Config) {
		config.Operators = []string{"server", "operator.example"}
	})
	leader := c.Services[c.Leader()].Address()
	dial := func(security credentials.TransportCredentials, options ...grpc.DialOption) *grpc.ClientConn {
		connection, err := grpc.NewClient("passthrough:///"+leader, append(options, grpc.WithTransportCredentials(security))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = connection.Close() })
		return connection
	}

	operator := issue("Ada", "operator.example")
	silent := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) { // without offering protocols
		return (&tls.Dialer{Config: operator}).DialContext(ctx, "tcp", address)
	})
	for _, connection := range []*grpc.ClientConn{dial(credentials.NewTLS(operator)), dial(insecure.NewCredentials(), silent)} {
		if _, err := api.NewClusterClient(connection).Snapshot(t.Context(), &api.SnapshotRequest{}); err != nil && reasonIn(err) != "SNAPSHOT_PENDING" { // with the snapshot before
			t.Errorf("an operator: %v", err)
		}
	}

	other := dial(credentials.NewTLS(issue("web")))
	if _, err := api.NewKeyValueClient(other).Put(t.Context(), &api.PutRequest{Key: "key"}); err != nil {
		t.Errorf("a client puts: %v", err)
	}
	if _, err := api.NewClusterClient(other).Status(t.Context(), &api.StatusRequest{}); err != nil {
		t.Errorf("a client asks for the leader: %v", err)
	}
	_, removed := api.NewClusterClient(other).Remove(t.Context(), &api.RemoveRequest{Id: 1})
	_, passed := api.NewClusterClient(other).Remove(requestFor(c, c.Services[c.Follower()]), &api.RemoveRequest{Id: 1})
	backup, err := api.NewClusterClient(other).Backup(t.Context(), &api.BackupRequest{})
	if err != nil {
		t.Fatal(err)
	}
	_, copied := backup.Recv()
	for _, err := range []error{removed, passed, copied} {
		if reasonIn(err) != "NOT_OPERATOR" || !strings.Contains(err.Error(), "CN=web") {
			t.Errorf("a client that is no operator: %v", err)
		}
	}
}

func TestOperatorsRequireVerifiedCertificates(t *testing.T) {
	t.Parallel()
	issued, config := newIssuer(t)("server", "127.0.0.1"), service.Config{Operators: []string{"server"}}
	config.Server.Directory = t.TempDir()
	for _, lax := range []*tls.Config{nil, {Certificates: issued.Certificates, ClientAuth: tls.RequireAnyClientCert}} {
		config.TLS = lax
		if _, err := service.New(&config); err == nil {
			t.Errorf("operators are configured without verified certificates: %+v", lax)
		}
	}
}
