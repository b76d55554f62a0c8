package port

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// reservedFiles is how many open files are reserved for the log, snapshots and other servers, but at most half of all.
const reservedFiles = 256

var errTooManyConnections = errors.New("there are as many connections as the limit of open files allows: " +
	"raise it (ulimit -n, LimitNOFILE)")

// A connectionLimit bounds the clients' connections. If they took all open files that the process may have, the log could
// not create its next segment, and the server would stop.
type connectionLimit struct {
	openMax int64 // 0: no limit
	open    atomic.Int64
}

// newConnectionLimit returns the limit for a process that may have so many open files; 0: any number.
func newConnectionLimit(files uint64) *connectionLimit {
	return &connectionLimit{openMax: int64(min(files, 1<<30) - min(files/2, reservedFiles))}
}

// admit counts a connection until it is closed. If there are too many, it closes the connection.
func (l *connectionLimit) admit(connection net.Conn) (net.Conn, error) {
	if l.open.Add(1) > l.openMax && l.openMax > 0 {
		l.open.Add(-1)
		return nil, errors.Join(errTooManyConnections, connection.Close())
	}
	return &countedConnection{Conn: connection, limit: l}, nil
}

type countedConnection struct {
	net.Conn
	limit   *connectionLimit
	closing sync.Once
}

// NetConn returns the connection below.
func (c *countedConnection) NetConn() net.Conn { return c.Conn }

// Close implements [net.Conn].
func (c *countedConnection) Close() error {
	c.closing.Do(func() { c.limit.open.Add(-1) })
	return c.Conn.Close()
}
