package service

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// operatorNames are names in certificates. Only clients with one of them may use the service for operators, except for its
// Status, by which every client finds the leader. Without any names, all clients may.
type operatorNames []string

var errUnverified = errors.New("service: Config.Operators needs client certificates, but Config.TLS does not require and verify them")

// verifiesClients reports whether TLS settings verify client certificates, as far as that can be seen.
func verifiesClients(c *tls.Config) bool {
	return c != nil && (c.ClientAuth >= tls.VerifyClientCertIfGiven || c.VerifyConnection != nil || c.VerifyPeerCertificate != nil || c.GetConfigForClient != nil)
}

func (o operatorNames) unary(ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if err := o.admit(ctx, call.FullMethod); err != nil {
		return nil, err
	}
	return handle(ctx, request)
}

func (o operatorNames) stream(service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	if err := o.admit(stream.Context(), call.FullMethod); err != nil {
		return err
	}
	return handle(service, stream)
}

// admit returns an error if a client may not call a method.
func (o operatorNames) admit(ctx context.Context, method string) error {
	service := path.Base(path.Dir(method))
	forOperators := service == api.Cluster_ServiceDesc.ServiceName || service == api.Recovery_ServiceDesc.ServiceName ||
		method == api.FlightRecorder_Read_FullMethodName
	if len(o) == 0 || method == api.Cluster_Status_FullMethodName || !forOperators {
		return nil
	}
	owner := "an unknown owner"
	if client, known := peer.FromContext(ctx); known {
		if secured, is := client.AuthInfo.(credentials.TLSInfo); is && len(secured.State.PeerCertificates) > 0 {
			certificate := secured.State.PeerCertificates[0]
			if slices.ContainsFunc(o, func(name string) bool { return hasName(certificate, name) }) {
				return nil
			}
			owner = certificate.Subject.String()
		}
	}
	return refuse(protocol.NotOperator, fmt.Sprintf("only operators may call %s, and the client's certificate belongs to %s: "+
		"use an operator's, or add a name of this one to the setting operators of all servers", path.Base(method), owner), "certificate", owner)
}

// hasName reports whether a certificate has a name, as common name or DNS name.
func hasName(certificate *x509.Certificate, name string) bool {
	return name != "" && (certificate.Subject.CommonName == name || certificate.VerifyHostname(name) == nil)
}

// muxCredentials take the client's certificate from the connection: protocolMux has done the TLS handshake.
type muxCredentials struct {
	credentials.TransportCredentials
}

// ServerHandshake implements [credentials.TransportCredentials].
func (muxCredentials) ServerHandshake(connection net.Conn) (net.Conn, credentials.AuthInfo, error) {
	underlying := connection
	if peeked, is := underlying.(*peekedConnection); is {
		underlying = peeked.Conn
	}
	if secured, is := underlying.(*tls.Conn); is {
		return connection, credentials.TLSInfo{State: secured.ConnectionState()}, nil
	}
	return connection, nil, nil
}
