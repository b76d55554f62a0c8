package plainhttp

import (
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// ConnectionsMax is how many connections a server of [NewServer] has at a time. It closes further connections at once.
const ConnectionsMax = 128

// NewServer returns the HTTP server for a port that serves probes, metrics or pages. It limits the connections, the
// headers and the time that a client may be silent, so that no client uses up the files or the memory of the process.
//
// Only half of the connections may stay open between requests. So a health check that never closes its connections can't
// keep out a liveness probe, whose failure would restart the process.
func NewServer(handler http.Handler) *http.Server {
	var open atomic.Int64
	return &http.Server{
		ReadTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if open.Load() > ConnectionsMax/2 {
				w.Header().Set("Connection", "close")
			}
			handler.ServeHTTP(w, r)
		}),
		ConnState: func(connection net.Conn, state http.ConnState) {
			if state == http.StateNew && open.Add(1) > ConnectionsMax {
				_ = connection.Close()
			} else if state == http.StateClosed {
				open.Add(-1)
			}
		},
	}
}
