package forwarding

import (
	"context"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
)

// These names are for the tests that run whole services, which must be in another package.

const ConnectionsMax = connectionsMax

var (
	AnyMessage      = anyMessage
	CopyMessages    = copyMessages
	ForwardPut      = forward[*api.PutRequest, *api.PutResponse]
	BareConnections = newConnections
)

func (c *Connections) Connect(ctx context.Context, address string) (*grpc.ClientConn, error) {
	return c.connect(ctx, address)
}
