package port

import (
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
)

// http1Advice is sent as a grpc-message header, so it must be printable ASCII without a percent sign.
const http1Advice = "gRPC needs HTTP/2, but this call reached the server over HTTP/1: " +
	"let the proxy or client offer only h2 in ALPN (see docs/program/failover.md)"

// refuseGRPC wraps the handler of HTTP/1, so that a gRPC call fails at once with a status that names the cause. Such a
// call comes from a proxy that offers both protocols. The [Mux] can't give that proxy HTTP/2, because curl and browsers
// make the same offer, and need the HTTP API.
func refuseGRPC(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The HTTP API accepts a body of any type.
		if !strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") || strings.HasPrefix(r.URL.Path, "/v1/") {
			next.ServeHTTP(w, r)
			return
		}
		// To keep the connection, package http would first read the request to its end, which a stream never reaches.
		w.Header().Set("Connection", "close")
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", strconv.Itoa(int(codes.Unimplemented)))
		w.Header().Set("Grpc-Message", http1Advice)
	})
}
