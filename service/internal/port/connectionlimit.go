package port

import (
	"cmp"
	"context"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
)

// reservedFiles is how many file descriptors are reserved for the log, snapshots and connections to other servers. The
// reserve is never more than half of the process's limit.
const reservedFiles = 256

// connectionBytes is how much of the process's memory allows one connection. One that uploads takes nearly half of
// that, and the store and the requests need the rest.
const connectionBytes = 128 << 10

// The receive buffer of a connection grows with the speed at which the server reads. Thousands of uploads would fill the
// system's usual size at once, and it counts towards the memory of a container. So the buffers begin with that size only
// while all of them together fit into one of receiveShare parts of the memory, and with smallReceiveBytes beyond that.
const receiveShare, smallReceiveBytes = 16, 32 << 10

var errTooManyConnections = errors.New("there are as many connections as the memory or the limit of open files allows " +
	"(ulimit -n, LimitNOFILE)")

// A connectionLimit bounds the number of client connections. If clients used up the process's file descriptors, the log
// could not create its next segment, and the server would stop. So it would if they used up its memory.
type connectionLimit struct {
	openMax int64
	open    atomic.Int64
	// The first usualMax connections get the system's size of a receive buffer back, which is usualReceiveBytes.
	usualMax          int64
	usualReceiveBytes int
	// Calling closeAll ends the context closing, which closes every connection.
	closing  context.Context
	closeAll context.CancelFunc
	// uploads holds an element while a connection takes its turn. See [countedConnection.Read].
	uploads chan struct{}
}

// newConnectionLimit returns the limit for a process that may have the given number of open files, and bytes of memory.
// Either is 0 if it has no limit.
func newConnectionLimit(files uint64, memory int64) *connectionLimit {
	const unlimited = 1 << 30
	files = min(cmp.Or(files, unlimited), unlimited)
	l := &connectionLimit{openMax: min(int64(files-min(files/2, reservedFiles)), cmp.Or(memory/connectionBytes, unlimited))}
	l.uploads = make(chan struct{}, 1)
	l.closing, l.closeAll = context.WithCancel(context.Background())
	return l
}

// limitReceiveBuffers makes the buffers of a listener's connections begin small, because they fill even before the
// connections are accepted. It does nothing if the memory is 0, which means that it has no limit.
func (l *connectionLimit) limitReceiveBuffers(listener net.Listener, memory int64) {
	if memory == 0 {
		return
	}
	l.usualReceiveBytes = setReceiveBuffer(listener, smallReceiveBytes)
	if l.usualReceiveBytes > 0 {
		l.usualMax = memory / receiveShare / int64(l.usualReceiveBytes)
	}
}

// admit returns a wrapper that counts a connection until it is closed. If there are too many connections, admit closes
// the new connection and returns [errTooManyConnections].
func (l *connectionLimit) admit(connection net.Conn) (net.Conn, error) {
	open := l.open.Add(1)
	if open > l.openMax {
		l.open.Add(-1)
		return nil, errors.Join(errTooManyConnections, connection.Close())
	}
	if open <= l.usualMax {
		setReceiveBuffer(connection, l.usualReceiveBytes)
	}
	forget := context.AfterFunc(l.closing, func() { _ = connection.Close() })
	return &countedConnection{Conn: connection, limit: l, forget: forget, isSpare: l.isCrowded(open)}, nil
}

// A countedConnection counts towards a [connectionLimit] until it is first closed.
type countedConnection struct {
	net.Conn
	limit   *connectionLimit
	closing sync.Once
	forget  func() bool // It takes the connection out of the reach of closeAll.
	// isSpare says that the port was crowded when the connection was opened.
	isSpare bool
	// readInTurn is how many bytes were read since the last turn. Only the goroutine that reads may use it.
	readInTurn int
}

// A connection may read its share of roundBytes, and at least turnBytesMin, before it lets other goroutines run.
const roundBytes, turnBytesMin = 8 << 20, 16 << 10

// Read implements [net.Conn]. Go runs goroutines in the order in which they became ready. Thousands of uploads would
// therefore delay Raft's heartbeats, and gRPC would buffer their messages long before the handlers got to refuse them.
// So uploads take turns: only one at a time is ready, and it goes on only after the other ready goroutines have run. No
// turn is held during a read, so a slow client holds up no other client.
func (c *countedConnection) Read(into []byte) (int, error) {
	if c.readInTurn >= turnBytesMin && int64(c.readInTurn)*c.limit.open.Load() >= roundBytes {
		c.readInTurn = 0
		c.limit.uploads <- struct{}{}
		runtime.Gosched()
		<-c.limit.uploads
	}
	count, err := c.Conn.Read(into)
	c.readInTurn += count
	return count, err
}

// NetConn returns the wrapped connection.
func (c *countedConnection) NetConn() net.Conn { return c.Conn }

// Close implements [net.Conn].
func (c *countedConnection) Close() error {
	c.closing.Do(func() { c.limit.open.Add(-1) })
	c.forget()
	return c.Conn.Close()
}
