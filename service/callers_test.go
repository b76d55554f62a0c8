package service

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/driftless-raft/driftless/api"
)

func TestEachWayToVerifyClientsAllowsAListOfOperators(t *testing.T) {
	for settings, want := range map[*tls.Config]bool{
		nil:                                    false,
		{ClientAuth: tls.RequireAnyClientCert}: false,
		{ClientAuth: tls.VerifyClientCertIfGiven}:                                                 true,
		{VerifyConnection: func(tls.ConnectionState) error { return nil }}:                        true,
		{VerifyPeerCertificate: func([][]byte, [][]*x509.Certificate) error { return nil }}:       true,
		{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, nil }}: true,
	} {
		if got := verifiesClients(settings); got != want {
			t.Errorf("%+v: got %v", settings, got)
		}
	}
}

func TestTLSThatAdmitsEveryClientIsWarnedOf(t *testing.T) {
	for check, want := range map[tls.ClientAuthType]bool{
		tls.NoClientCert: true, tls.VerifyClientCertIfGiven: true, tls.RequireAndVerifyClientCert: false,
	} {
		var logged strings.Builder
		config := &Config{TLS: &tls.Config{ClientAuth: check}}
		config.Server.Directory, config.Server.Logger = t.TempDir(), slog.New(slog.NewTextHandler(&logged, nil))
		s, err := New(config)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(t.Context()); strings.Contains(logged.String(), "admits every client") != want {
			t.Errorf("%v: got the log %q and %v, want a warning: %v", check, &logged, err, want)
		}
	}
}

// A streamInContext is a stream that has nothing but a context.
type streamInContext struct {
	grpc.ServerStream
	ctx context.Context
}

func (s streamInContext) Context() context.Context { return s.ctx }

func TestOnlyACertificateWithAListedNameReachesTheServiceForOperators(t *testing.T) {
	certified := func(name string, hosts ...string) context.Context {
		certificates := []*x509.Certificate{{Subject: pkix.Name{CommonName: name}, DNSNames: hosts}}
		return peer.NewContext(t.Context(), &peer.Peer{AuthInfo: credentials.TLSInfo{State: tls.ConnectionState{PeerCertificates: certificates}}})
	}
	listed, remove := []string{"", "ada", "admin.example"}, api.Cluster_Remove_FullMethodName
	for i, c := range []struct {
		operators     []string
		ctx           context.Context
		method, owner string // of a refused certificate
	}{
		{nil, certified("grace"), remove, ""},
		{listed, certified("ada"), remove, ""},
		{listed, certified("grace", "admin.example"), remove, ""},
		{listed, certified("grace"), api.Cluster_Status_FullMethodName, ""},
		{listed, certified("grace"), api.KeyValue_Put_FullMethodName, ""},
		{listed, certified("grace", "app.example"), remove, "CN=grace:"},
		{listed, certified(""), remove, ":"},
		{listed, peer.NewContext(t.Context(), &peer.Peer{AuthInfo: credentials.TLSInfo{}}), remove, "an unknown owner:"},
		{listed, peer.NewContext(t.Context(), &peer.Peer{}), remove, "an unknown owner:"},
		{listed, t.Context(), remove, "an unknown owner:"},
	} {
		handled := 0
		guarded := grpcAccess{&host{guard: accessGuard{operators: c.operators, logger: slog.New(slog.DiscardHandler)}}}
		_, unary := guarded.unary(c.ctx, nil, &grpc.UnaryServerInfo{FullMethod: c.method}, func(context.Context, any) (any, error) { handled++; return nil, nil })
		stream := guarded.stream(nil, streamInContext{ctx: c.ctx}, &grpc.StreamServerInfo{FullMethod: c.method}, func(any, grpc.ServerStream) error { handled++; return nil })
		for _, err := range []error{unary, stream} {
			refused := strings.HasPrefix(reasonAndText(err), "NOT_OPERATOR: only operators may call Remove, and the client's certificate belongs to "+c.owner)
			if c.owner == "" && (err != nil || handled != 2) || c.owner != "" && (!refused || handled != 0) {
				t.Errorf("client %d: got %v, and %d calls were handled", i, err, handled)
			}
		}
	}
}

func TestGRPCLearnsOfTheHandshakeThatTheMuxHasMade(t *testing.T) {
	plain, _ := net.Pipe()
	secured := tls.Server(plain, &tls.Config{})
	for connection, want := range map[net.Conn]bool{&peekedConnection{Conn: plain}: false, secured: true, &peekedConnection{Conn: secured}: true} {
		served, info, err := muxCredentials{}.ServerHandshake(connection)
		if _, is := info.(credentials.TLSInfo); is != want || served != connection || err != nil {
			t.Errorf("%T: got %T, %v, %v", connection, served, info, err)
		}
	}
}
