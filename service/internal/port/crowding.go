package port

import (
	"context"
	"net/http"
	"time"
)

// The limit on connections alone would let applications keep everybody else out, and let their uploads take the memory
// that the store needs. So the more connections are open, the fewer are kept:
//
//	above 1/4 of the limit   a connection is closed if its request does not fit into the memory
//	above 3/4                an HTTP connection is closed after its response
//	above 7/8                a new gRPC connection is closed if it calls for data
//
// The connections of other members are always kept, because they carry the requests of many clients.

// isCrowded reports whether a number of open connections reaches into the last eighth of the limit, which is for the
// status, health checks, operators and the other members.
func (l *connectionLimit) isCrowded(open int64) bool { return open > l.openMax-l.openMax/8 }

// CloseWhenCrowded wraps the handler of [Mux.HTTP], so that idle HTTP connections, such as those that a health check has
// forgotten, never crowd the port.
func (m *Mux) CloseWhenCrowded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if m.limit.open.Load() > m.limit.openMax/4*3 {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// DismissIfCrowded reports whether the gRPC call of an application must be refused, because its connection was opened in a
// crowded port, and the port is still crowded. The connection is then closed.
func DismissIfCrowded(ctx context.Context) bool {
	c := countedConnectionOf(ctx)
	return c != nil && c.isSpare && c.limit.isCrowded(c.limit.open.Load()) && c.dismiss(ctx)
}

// DismissUploader reports whether the connection of a refused request is closed, instead of being read to the request's end.
func DismissUploader(ctx context.Context) bool {
	c := countedConnectionOf(ctx)
	return c != nil && c.limit.open.Load() > c.limit.openMax/4 && c.dismiss(ctx)
}

// dismiss closes the connection of a client once a refusal has had time to leave, and reports whether it is a client's.
func (c *countedConnection) dismiss(ctx context.Context) bool {
	if IsFromMember(ctx) {
		return false
	}
	time.AfterFunc(CloseTimeout/10, func() { _ = c.Close() })
	return true
}

type countedKey struct{}

// countedConnectionOf returns the connection of a request of either protocol, or nil if it has not come through a [Mux].
func countedConnectionOf(ctx context.Context) *countedConnection {
	if paced := connectionOf(ctx); paced != nil {
		return layerOf[*countedConnection](paced.Conn)
	}
	c, _ := ctx.Value(countedKey{}).(*countedConnection)
	return c
}
