package clientconn

import (
	"context"
	"time"

	"google.golang.org/grpc/connectivity"
)

// A Connection is the part of a [google.golang.org/grpc.ClientConn] that [Connect] needs.
type Connection interface {
	Connect()
	GetState() connectivity.State
	WaitForStateChange(ctx context.Context, from connectivity.State) bool
}

// idleTimeout is how long a connection may look idle after it was told to connect. gRPC reports only the present state,
// so without a limit Connect would wait in vain for a connection that has opened and closed meanwhile.
const idleTimeout = time.Second

// Connect waits until a connection is open, and returns false if the attempt fails.
func Connect(ctx context.Context, c Connection) bool {
	for attempted := false; ; {
		switch state := c.GetState(); {
		case state == connectivity.Ready:
			return true
		case state == connectivity.Idle && !attempted:
			attempted = true
			c.Connect()
			briefly, end := context.WithTimeout(ctx, idleTimeout)
			c.WaitForStateChange(briefly, state)
			end()
		case state != connectivity.Connecting, !c.WaitForStateChange(ctx, state): // gRPC does not leave Idle by itself
			return false
		}
	}
}
