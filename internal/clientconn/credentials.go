// Package clientconn holds how a client connects to a server: its TLS credentials, its proxy and the wait. It stands apart
// from package protocol, so that state machines and package server compile without gRPC and HTTP.
package clientconn

import (
	"crypto/tls"

	"google.golang.org/grpc/credentials"
)

// Credentials returns credentials for gRPC. They offer HTTP/2 only, whatever else shares the settings, such as
// [net/http]: a server would choose HTTP/1.
func Credentials(settings *tls.Config) credentials.TransportCredentials {
	settings = settings.Clone()
	settings.NextProtos = []string{"h2"}
	return credentials.NewTLS(settings)
}
