package clientconn

import (
	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/internal/environment"
)

// DialIn has a gRPC connection dial in an environment. In that of the operating system, gRPC keeps its own dialer.
func DialIn(env environment.Environment) grpc.DialOption {
	if env.Dialer == nil {
		return grpc.EmptyDialOption{}
	}
	return grpc.WithContextDialer(env.Dialer)
}
