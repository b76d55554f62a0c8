package guard

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

func TestOnlyACertificateWithAListedNameReachesTheServiceForOperators(t *testing.T) {
	certified := func(name string, hosts ...string) context.Context {
		certificates := []*x509.Certificate{{Subject: pkix.Name{CommonName: name}, DNSNames: hosts}}
		return peer.NewContext(t.Context(),
			&peer.Peer{AuthInfo: credentials.TLSInfo{State: tls.ConnectionState{PeerCertificates: certificates}}})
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
		guarded := New(&Config{Operators: c.operators, Logger: slog.New(slog.DiscardHandler)})
		_, unary := guarded.Unary(c.ctx, nil,
			&grpc.UnaryServerInfo{FullMethod: c.method}, func(context.Context, any) (any, error) { handled++; return nil, nil })
		stream := guarded.Stream(nil, samples.StreamInContext{Ctx: c.ctx},
			&grpc.StreamServerInfo{FullMethod: c.method}, func(any, grpc.ServerStream) error { handled++; return nil })
		for _, err := range []error{unary, stream} {
			refused := strings.HasPrefix(expect.ReasonAndText(err),
				"NOT_OPERATOR: only operators may call Remove, and the client's certificate belongs to "+c.owner)
			if c.owner == "" && (err != nil || handled != 2) || c.owner != "" && (!refused || handled != 0) {
				t.Errorf("client %d: got %v, and %d calls were handled", i, err, handled)
			}
		}
	}
}

func TestAWildcardMakesNoOperator(t *testing.T) {
	wildcard := &x509.Certificate{DNSNames: []string{"*.example"}}
	for _, file := range []*access.File{nil, new(access.File)} {
		guarded := New(&Config{Operators: []string{"admin.example"}, Logger: slog.New(slog.DiscardHandler)})
		guarded.file = file
		expect.Outcome(t, expect.ErrOf(guarded.Admit(t.Context(), wildcard, "Remove", operatorsOnly)), protocol.NotOperator, "")
	}
}
