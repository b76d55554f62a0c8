package service

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

var errUnverified = errors.New("service: Config.Operators needs client certificates, but Config.TLS does not require and verify them")

// verifiesClients reports whether TLS settings verify client certificates, as far as that can be seen.
func verifiesClients(c *tls.Config) bool {
	return c != nil && (c.ClientAuth >= tls.VerifyClientCertIfGiven || c.VerifyConnection != nil || c.VerifyPeerCertificate != nil || c.GetConfigForClient != nil)
}

// muxCredentials take the client's certificate from the connection: protocolMux has done the TLS handshake.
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

// handshakeOf returns that of a connection from the protocolMux, or nil for plaintext.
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

func grpcCaller(ctx context.Context) *x509.Certificate {
	if client, known := peer.FromContext(ctx); known {
		if secured, is := client.AuthInfo.(credentials.TLSInfo); is {
			return callerOf(&secured.State)
		}
	}
	return nil
}

type callerKey struct{}

// withCaller is for [http.Server.ConnContext]. Package http sees no TLS in a [peekedConnection].
func withCaller(ctx context.Context, connection net.Conn) context.Context {
	return context.WithValue(withProbes(ctx, connection), callerKey{}, callerOf(handshakeOf(connection)))
}

// httpCaller trusts a certificate at a program's own HTTP server only if that has verified it, and while it is valid.
func httpCaller(r *http.Request) *x509.Certificate {
	if caller, isOwnPort := r.Context().Value(callerKey{}).(*x509.Certificate); isOwnPort {
		return caller
	}
	if caller := callerOf(r.TLS); caller != nil && len(r.TLS.VerifiedChains) > 0 && time.Now().Before(caller.NotAfter) {
		return caller
	}
	return nil
}
