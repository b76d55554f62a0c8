package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferBytes is how much may be unread before a write waits.
const bufferBytes = 256 << 10

// A connection is one end of a stream. Unlike those of [net.Pipe] it has a buffer, so both ends may write first.
type connection struct {
	network         *Network
	local, remote   string
	link            [2]string
	other           *connection
	changed         *sync.Cond // of both ends
	unread          bytes.Buffer
	closed          bool
	readBy, writeBy time.Time
}

// connect returns both ends of a new connection. The caller holds the mutex.
func (n *Network) connect(from, to string) (near, far *connection) {
	changed, between := sync.NewCond(&n.mutex), link(hostOf(from), hostOf(to))
	near = &connection{network: n, local: from, remote: to, link: between, changed: changed}
	far = &connection{network: n, local: to, remote: from, link: between, changed: changed, other: near}
	near.other, n.open[near], n.open[far] = far, true, true
	return near, far
}

// Read implements [net.Conn].
func (c *connection) Read(into []byte) (int, error) {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	for ; ; c.wait(c.readBy) {
		switch {
		case c.closed:
			return 0, net.ErrClosed
		case passed(c.readBy):
			return 0, os.ErrDeadlineExceeded
		case c.network.cut[c.link]:
		case c.unread.Len() > 0:
			c.changed.Broadcast()
			return c.unread.Read(into)
		case c.other.closed:
			return 0, io.EOF
		}
	}
}

// Write implements [net.Conn].
func (c *connection) Write(from []byte) (written int, err error) {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	for ; ; c.wait(c.writeBy) {
		switch {
		case c.closed:
			return written, net.ErrClosed
		case passed(c.writeBy):
			return written, os.ErrDeadlineExceeded
		case c.other.closed && !c.network.cut[c.link]:
			return written, syscall.EPIPE
		}
		if fits := min(len(from)-written, bufferBytes-c.other.unread.Len()); fits > 0 {
			c.other.unread.Write(from[written : written+fits])
			written += fits
			c.changed.Broadcast()
		}
		if written == len(from) {
			return written, nil
		}
	}
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// wait waits for a change of either end, or for a deadline.
func (c *connection) wait(deadline time.Time) {
	if !deadline.IsZero() {
		defer time.AfterFunc(time.Until(deadline), func() { wake(c.changed) }).Stop()
	}
	c.changed.Wait()
}

// Close implements [net.Conn].
func (c *connection) Close() error {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	c.close()
	return nil
}

func (c *connection) close() {
	c.closed = true
	delete(c.network.open, c)
	c.changed.Broadcast()
}

// LocalAddr implements [net.Conn].
func (c *connection) LocalAddr() net.Addr { return addressOf(c.local) }

// RemoteAddr implements [net.Conn].
func (c *connection) RemoteAddr() net.Addr { return addressOf(c.remote) }

// SetDeadline implements [net.Conn].
func (c *connection) SetDeadline(at time.Time) error { return c.set(at, &c.readBy, &c.writeBy) }

// SetReadDeadline implements [net.Conn].
func (c *connection) SetReadDeadline(at time.Time) error { return c.set(at, &c.readBy) }

// SetWriteDeadline implements [net.Conn].
func (c *connection) SetWriteDeadline(at time.Time) error { return c.set(at, &c.writeBy) }

func (c *connection) set(at time.Time, deadlines ...*time.Time) error {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	for _, deadline := range deadlines {
		*deadline = at
	}
	c.changed.Broadcast()
	return nil
}
