package port

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// reservedFiles is how many file descriptors are reserved for the log, snapshots and connections to other servers. The
// reserve is never more than half of the process's limit.
const reservedFiles = 256

var errTooManyConnections = errors.New("there are as many connections as the limit of open files allows: " +
	"raise it (ulimit -n, LimitNOFILE)")

// A connectionLimit bounds the number of client connections. If clients used up the process's file descriptors, the log
// could not create its next segment, and the server would stop.
type connectionLimit struct {
	// openMax is 0 if there is no limit.
	openMax int64
	open    atomic.Int64
	// Calling closeAll ends the context closing, which closes every connection.
	closing  context.Context
	closeAll context.CancelFunc
}

// newConnectionLimit returns the limit for a process that may have the given number of open files. If that number is 0,
// connections are not limited.
func newConnectionLimit(files uint64) *connectionLimit {
	l := &connectionLimit{openMax: int64(min(files, 1<<30) - min(files/2, reservedFiles))}
	l.closing, l.closeAll = context.WithCancel(context.Background())
	return l
}

// admit returns a wrapper that counts a connection until it is closed. If there are too many connections, admit closes
// the new connection and returns [errTooManyConnections].
func (l *connectionLimit) admit(connection net.Conn) (net.Conn, error) {
	if l.open.Add(1) > l.openMax && l.openMax > 0 {
		l.open.Add(-1)
		return nil, errors.Join(errTooManyConnections, connection.Close())
	}
	forget := context.AfterFunc(l.closing, func() { _ = connection.Close() })
	return &countedConnection{Conn: connection, limit: l, forget: forget}, nil
}

// A countedConnection counts towards a [connectionLimit] until it is first closed.
type countedConnection struct {
	net.Conn
	limit   *connectionLimit
	closing sync.Once
	forget  func() bool // It takes the connection out of the reach of closeAll.
}

// NetConn returns the wrapped connection.
func (c *countedConnection) NetConn() net.Conn { return c.Conn }

// Close implements [net.Conn].
func (c *countedConnection) Close() error {
	c.closing.Do(func() { c.limit.open.Add(-1) })
	c.forget()
	return c.Conn.Close()
}
