package port

import (
	"log/slog"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
)

const (
	// StreamsMax is how many concurrent gRPC streams, including unary calls, one connection may have.
	StreamsMax = 4096
	// windowBytes is the flow control window: how many bytes a client may send before the server reads them. The size
	// is fixed, because gRPC would send a ping with most messages to adapt it.
	windowBytes = 4 << 20
	// pingInterval is how long a client may be silent before gRPC pings it, and pingTimeout is how much longer it may
	// be silent before its connection is closed. The pings also keep firewalls and load balancers from dropping an idle
	// connection.
	pingInterval = 20 * time.Second
	pingTimeout  = time.Minute
	// idleTimeout is how long a gRPC connection may have no call. A Go client closes such a connection by itself after
	// half of this time.
	idleTimeout = time.Hour
	// readBytes is the size of the buffer that each gRPC connection has for as long as it is open.
	readBytes = 4 << 10
	// headerBytesMax limits the headers of a request, in both protocols.
	headerBytesMax = 64 << 10
)

// GRPCOptions returns the options for the gRPC server that serves [Mux.GRPC]. [GRPCCaller], [WatchCaller], [KeepAlive]
// and pacing depend on these options. The responses to members are paced by the paths that the PathFinder returns.
func GRPCOptions(paths PathFinder) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.MaxConcurrentStreams(StreamsMax), grpc.ConnectionTimeout(detectTimeout), grpc.MaxHeaderListSize(headerBytesMax),
		grpc.StaticStreamWindowSize(windowBytes), grpc.StaticConnWindowSize(windowBytes), grpc.ReadBufferSize(readBytes),
		grpc.Creds(pacedCredentials{TransportCredentials: muxCredentials{insecure.NewCredentials()}, find: paths}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingInterval, Timeout: pingTimeout, MaxConnectionIdle: idleTimeout}),
	}
}

// NewHTTPServer returns the HTTP server that serves [Mux.HTTP]. It adds to each request's context what [HTTPCaller],
// [HasAccepted] and [WatchCaller] need. The server's own errors are logged at the debug level.
func NewHTTPServer(handler http.Handler, logger *slog.Logger) *http.Server {
	return &http.Server{
		Handler: refuseGRPC(handler), ReadHeaderTimeout: detectTimeout, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: headerBytesMax,
		ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug), ConnContext: withCaller,
	}
}

// CloseTimeout is how long clients have to read their last responses before their stream or connection is closed.
const CloseTimeout = time.Second
