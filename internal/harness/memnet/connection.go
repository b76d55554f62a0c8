package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// defaultBufferBytes is how much may be unread before a write waits.
	defaultBufferBytes = 256 << 10
	// packetBytes is how much arrives at once, so that a long write trickles through a narrow link.
	packetBytes = 16 << 10
)

// A connection is one end of a stream. Unlike those of [net.Pipe] it has a buffer, so both ends may write first.
type connection struct {
	network         *Network
	process         *Process
	local, remote   string
	outbound        *link
	other           *connection
	changed         *sync.Cond // changed is shared by both ends.
	unread          bytes.Buffer
	packets         []packet // packets divide unread by time of arrival.
	readBy, writeBy time.Time

	closed     bool
	sawClose   bool // A read or a write has reported that the other end is closed.
	silenced   bool
	probes     net.KeepAliveConfig // If probes is zero, Network.MaxSilence limits a silence.
	silentFrom time.Time           // zero while the other end's host answers
	failure    error               // why this end's host has forgotten the connection, without telling the other
	// expiresAt is when the host will give up the connection because nothing is acknowledged, or zero.
	expiresAt time.Time
}

type packet struct {
	bytes     int
	arrivesAt time.Time
}

// connect returns the dialler's end of a new connection. The caller holds the mutex.
func (n *Network) connect(from *Process, to *Listener) *connection {
	changed, local := sync.NewCond(&n.mutex), net.JoinHostPort(from.host, "50000")
	near := &connection{network: n, process: from, local: local, remote: to.address, changed: changed}
	far := &connection{network: n, process: to.process, local: to.address, remote: local, changed: changed}
	near.other, near.outbound = far, n.link(from.host, to.process.host)
	far.other, far.outbound = near, n.link(to.process.host, from.host)
	n.open, to.waiting = append(n.open, near, far), append(to.waiting, far)
	to.changed.Broadcast()
	return near
}

// Read implements [net.Conn].
func (c *connection) Read(into []byte) (int, error) {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	for {
		var arrivesAt time.Time
		switch err := c.check(c.readBy); {
		case err != nil:
			return 0, err
		case c.other.outbound.Cut || c.silenced || c.other.failure != nil:
		case len(c.packets) > 0 && passed(c.packets[0].arrivesAt):
			return c.receive(into), nil
		case len(c.packets) > 0:
			arrivesAt = c.packets[0].arrivesAt
		case c.other.closed:
			c.sawClose = true
			return 0, io.EOF
		}
		wait(c.changed, c.readBy, c.expiresAt, arrivesAt)
	}
}

// receive takes what has arrived.
func (c *connection) receive(into []byte) (read int) {
	if c.unread.Len() >= c.network.bufferBytes {
		c.changed.Broadcast()
	}
	for read < len(into) && len(c.packets) > 0 && passed(c.packets[0].arrivesAt) {
		first := &c.packets[0]
		taken := copy(into[read:], c.unread.Next(min(first.bytes, len(into)-read)))
		read += taken
		if first.bytes -= taken; first.bytes == 0 {
			c.packets = c.packets[1:]
		}
	}
	return read
}

// Write implements [net.Conn].
func (c *connection) Write(from []byte) (written int, err error) {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	for ; ; wait(c.changed, c.writeBy, c.expiresAt) {
		if err := c.check(c.writeBy); err != nil {
			return written, err
		}
		// A reset can't overtake data. gRPC repeats a failed write without a pause until its reader has seen the end.
		underWay := func(p packet) bool { return !passed(p.arrivesAt) }
		if c.other.closed && c.other.failure == nil && c.answered() && !slices.ContainsFunc(c.packets, underWay) {
			c.sawClose = true
			return written, syscall.EPIPE
		}
		room := max(0, c.network.bufferBytes-c.other.unread.Len())
		fits := min(len(from)-written, room)
		for data := range slices.Chunk(from[written:written+fits], packetBytes) {
			c.send(data)
		}
		if written += fits; written == len(from) {
			return written, nil
		}
	}
}

func (c *connection) send(data []byte) {
	arrivesAt := c.outbound.carry(len(data))
	if c.network.Latency != nil {
		arrivesAt = arrivesAt.Add(c.network.Latency(c.local, c.remote, data))
	}
	c.other.unread.Write(data)
	c.other.packets = append(c.other.packets, packet{len(data), arrivesAt})
	c.expire()
	c.changed.Broadcast()
}

// check returns why a read or a write with a deadline must fail now, or nil.
func (c *connection) check(deadline time.Time) error {
	switch c.expire(); {
	case c.closed:
		return net.ErrClosed
	case passed(deadline):
		return os.ErrDeadlineExceeded
	}
	return c.failure
}

// answered reports whether the other end's host would answer a packet.
func (c *connection) answered() bool {
	return !c.silenced && c.network.answers(c.process.host, c.other.process.host)
}

// expire fails the connection if it has been silent for too long, or has sent to a host that no longer knows it.
func (c *connection) expire() {
	switch {
	case c.failure != nil:
	case passed(c.expiresAt):
		c.fail(syscall.ETIMEDOUT)
	case c.other.failure != nil && c.other.unread.Len() > 0 && c.answered():
		c.fail(syscall.ECONNRESET)
	}
}

func (c *connection) fail(why error) {
	c.failure, c.expiresAt = why, time.Now()
	c.other.noteSilence()
}

// noteSilence starts or stops the time after which the connection expires.
func (c *connection) noteSilence() {
	if c.silentFrom.IsZero() {
		c.silentFrom = time.Now()
	}
	switch {
	case c.answered() && c.other.failure == nil:
		c.expiresAt, c.silentFrom = time.Time{}, time.Time{}
	case c.expiresAt.IsZero() && c.probes.Interval != 0:
		c.expiresAt = time.Now().Add(c.probes.Idle + time.Duration(c.probes.Count)*c.probes.Interval)
	case c.expiresAt.IsZero() && c.network.MaxSilence != nil:
		c.expiresAt = time.Now().Add(c.network.MaxSilence(c.remote))
	}
	c.changed.Broadcast()
}

// SetKeepAliveConfig imitates the method of [net.TCPConn]. The setting takes effect with the next silence.
func (c *connection) SetKeepAliveConfig(probes net.KeepAliveConfig) error {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	c.probes = probes
	return nil
}

// UnansweredProbes returns how many keepalive probes were sent in the present silence, as TCP_INFO does on Linux.
func (c *connection) UnansweredProbes() int {
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	if c.silentFrom.IsZero() || c.probes.Interval == 0 || time.Since(c.silentFrom) < c.probes.Idle {
		return 0
	}
	return 1 + int((time.Since(c.silentFrom)-c.probes.Idle)/c.probes.Interval)
}

// IsEnded reports whether the other end has closed a connection, or the connection has failed at this end. Its program
// may not know that yet. The connection must come from this package.
func IsEnded(end net.Conn) bool {
	c := end.(*connection) //nolint:errcheck // Any other type is a mistake of the test.
	c.network.mutex.Lock()
	defer c.network.mutex.Unlock()
	return c.failure != nil || c.sawClose || (c.other.closed && c.other.failure == nil)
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
	c.network.open = slices.DeleteFunc(c.network.open, func(open *connection) bool { return open == c })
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
