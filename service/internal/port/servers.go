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
	// StreamsMax is how many streams one connection may have.
	StreamsMax = 4096
	// windowBytes is how many bytes a client may send before they are read. The size is fixed: to adapt it, gRPC
	// would send a ping with most messages.
	windowBytes = 4 << 20
	// pingInterval is after how much silence any client is pinged, and pingTimeout after how much more its connection is
	// closed. The pings also keep firewalls and balancers from dropping an idle connection.
	pingInterval = 20 * time.Second
	pingTimeout  = time.Minute
)

// GRPCOptions returns the options of a server for the connections of [Mux.GRPC].
func GRPCOptions(paths PathFinder) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.MaxConcurrentStreams(StreamsMax), grpc.ConnectionTimeout(detectTimeout),
		grpc.StaticStreamWindowSize(windowBytes), grpc.StaticConnWindowSize(windowBytes),
		grpc.Creds(pacedCredentials{TransportCredentials: muxCredentials{insecure.NewCredentials()}, find: paths}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingInterval, Timeout: pingTimeout}),
	}
}

// NewHTTPServer returns a server for the connections of [Mux.HTTP].
func NewHTTPServer(handler http.Handler, logger *slog.Logger) *http.Server {
	return &http.Server{
		Handler: handler, ReadHeaderTimeout: detectTimeout, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
		ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug), ConnContext: withCaller,
	}
}

// CloseTimeout is how long clients have to read their last answers.
const CloseTimeout = time.Second
