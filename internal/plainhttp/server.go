package plainhttp

import (
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// connectionsMax is how many connections a server of [NewServer] has at a time.
const connectionsMax = 128

// NewServer returns the HTTP server for a port that serves probes, metrics or pages. It limits the connections, the
// headers and the time that a client may be silent, so that no client uses up the files or the memory of the process.
//
// A connection beyond the limit closes the connection that has been without a request for longest. So a health check that
// never closes its connections can't keep out a liveness probe, whose failure would restart the process.
func NewServer(handler http.Handler) *http.Server {
	var mutex sync.Mutex
	var open int
	var silent []net.Conn
	return &http.Server{
		Handler: handler, ReadTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
		ConnState: func(connection net.Conn, state http.ConnState) {
			mutex.Lock()
			defer mutex.Unlock()
			silent = slices.DeleteFunc(silent, func(c net.Conn) bool { return c == connection })
			switch state {
			case http.StateNew:
				open, silent = open+1, append(silent, connection)
				if open > connectionsMax {
					_ = silent[0].Close()
					silent = silent[1:]
				}
			case http.StateIdle:
				silent = append(silent, connection)
			case http.StateClosed, http.StateHijacked:
				open--
			case http.StateActive:
			}
		},
	}
}
