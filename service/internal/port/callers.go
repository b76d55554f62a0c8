package port

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"slices"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
)

// muxCredentials give gRPC the TLS state of a connection, including the client's certificate. They perform no
// handshake, because the [Mux] has already done that.
type muxCredentials struct {
	credentials.TransportCredentials
}

// ServerHandshake implements [credentials.TransportCredentials].
func (muxCredentials) ServerHandshake(connection net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if state := handshakeOf(connection); state != nil {
		return connection, credentials.TLSInfo{State: *state}, nil
	}
	return connection, nil, nil
}

// handshakeOf returns the TLS state of a connection from the [Mux], or nil for plaintext.
func handshakeOf(connection net.Conn) *tls.ConnectionState {
	if peeked, is := connection.(*peekedConnection); is {
		connection = peeked.Conn
	}
	if secured, is := connection.(*tls.Conn); is {
		return new(secured.ConnectionState())
	}
	return nil
}

// callerOf returns the client's certificate, or nil.
func callerOf(state *tls.ConnectionState) *x509.Certificate {
	if state == nil || len(state.PeerCertificates) == 0 {
		return nil
	}
	return state.PeerCertificates[0]
}

// GRPCCaller returns the certificate of the client that made a gRPC call, or nil if the client presented none.
func GRPCCaller(ctx context.Context) *x509.Certificate {
	if client, known := peer.FromContext(ctx); known {
		if secured, is := client.AuthInfo.(credentials.TLSInfo); is {
			return callerOf(&secured.State)
		}
	}
	return nil
}

type callerKey struct{}

// withCaller is the [http.Server.ConnContext] that adds the socket and the client's certificate to a connection's
// context. [http.Request.TLS] would not do, because package http does not see the TLS below a [peekedConnection].
func withCaller(ctx context.Context, connection net.Conn) context.Context {
	ctx = context.WithValue(ctx, countedKey{}, layerOf[*countedConnection](connection))
	return context.WithValue(withSocket(ctx, connection), callerKey{}, callerOf(handshakeOf(connection)))
}

// HTTPCaller returns the certificate of the client that made an HTTP request, or nil. If the request came through the
// application's own HTTP server instead of a [Mux], the certificate is returned only if that server has verified it.
func HTTPCaller(r *http.Request) *x509.Certificate {
	if caller, isOwnPort := r.Context().Value(callerKey{}).(*x509.Certificate); isOwnPort {
		return caller
	}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		return callerOf(r.TLS)
	}
	return nil
}

// IsRedirect reports whether an error merely tells a gRPC caller, which chooses servers itself, to choose another
// server. Such an error is no failure. An error is not a redirect if it names the very address that the caller has
// used, or if the caller has left it to this server to find the leader.
func IsRedirect(ctx context.Context, err error) bool {
	reason, details := errorinfo.Reason(err)
	chosen := metadata.ValueFromIncomingContext(ctx, protocol.ForMetadata)
	switch {
	case slices.Contains(chosen, protocol.ForLeader):
		return false
	case len(chosen) == 0:
		chosen = metadata.ValueFromIncomingContext(ctx, ":authority")
	case reason == protocol.NoLeader: // The chosen member is out of reach.
		return true
	}
	return reason == protocol.NotLeader && !slices.Contains(chosen, details[protocol.LeaderAddress])
}

// IsFromMember reports whether a gRPC call says that another server has sent or forwarded it. Any client can make that
// claim, so the result must not grant any permission.
func IsFromMember(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, fromMetadata)) > 0
}

// AsksToForward reports whether a gRPC call names the member that it is for, in the metadata [protocol.ForMetadata].
// The named member may turn out to be this server.
func AsksToForward(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, protocol.ForMetadata)) > 0
}

// HasAccepted reports whether an HTTP request has come through a [Mux], and not through the application's own HTTP
// server.
func HasAccepted(r *http.Request) bool { return r.Context().Value(callerKey{}) != nil }
