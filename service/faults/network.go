//go:build linux

package main

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
)

const (
	peersPort   = 7000 // where a server listens for others
	clientsPort = 7001
	linksPort   = 7002 // where the others find it
)

// A network forwards the connections between servers, whose advertised addresses are its own. It can block each
// direction of a link, like a network that loses all packets.
type network struct {
	address func(server, port int) string
	ctx     context.Context
	stop    context.CancelFunc
	tasks   sync.WaitGroup

	mutex   sync.Mutex
	blocked map[[2]int]chan struct{} // closed when the link is unblocked
}

// newNetwork listens for the connections to a number of servers.
func newNetwork(address func(server, port int) string, servers int) (*network, error) {
	n := &network{address: address, blocked: map[[2]int]chan struct{}{}}
	n.ctx, n.stop = context.WithCancel(context.Background())
	for to := 1; to <= servers; to++ {
		listener, err := net.Listen("tcp", n.address(to, linksPort))
		if err != nil {
			n.close()
			return nil, err
		}
		context.AfterFunc(n.ctx, func() { _ = listener.Close() })
		n.tasks.Go(func() { n.serve(listener, to) })
	}
	return n, nil
}

// serve forwards the connections that others open to a server.
func (n *network) serve(listener net.Listener, to int) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		n.tasks.Go(func() {
			defer near.Close() //nolint:errcheck // both ends are gone
			defer context.AfterFunc(n.ctx, func() { _ = near.Close() })()
			from, handshake, err := identifyDialer(near)
			if err != nil || !n.awaitUnblocked(from, to) {
				return
			}
			far, err := new(net.Dialer).DialContext(n.ctx, "tcp", n.address(to, peersPort))
			if err != nil {
				return
			}
			defer far.Close() //nolint:errcheck // both ends are gone
			defer context.AfterFunc(n.ctx, func() { _ = far.Close() })()
			if _, err := far.Write(handshake); err != nil {
				return
			}
			n.tasks.Go(func() { n.forward(far, near, to, from) })
			n.forward(near, far, from, to)
		})
	}
}

// identifyDialer returns the server that has opened a connection, and the bytes that were read for that: the beginning of the
// handshake.
func identifyDialer(opened net.Conn) (from int, handshake []byte, err error) {
	const idAt = 16
	handshake = make([]byte, idAt+4)
	if _, err := io.ReadFull(opened, handshake); err != nil {
		return 0, nil, err
	}
	return int(binary.LittleEndian.Uint32(handshake[idAt:])), handshake, nil
}

// forward forwards the data from one end of a connection, and its end.
func (n *network) forward(near, far net.Conn, from, to int) {
	defer near.Close() //nolint:errcheck // there is nothing more to come from it
	defer far.Close()  //nolint:errcheck // it has all there was
	bytes := make([]byte, 64<<10)
	for {
		count, err := near.Read(bytes)
		if !n.awaitUnblocked(from, to) || err != nil {
			return
		}
		if _, err := far.Write(bytes[:count]); err != nil {
			return
		}
	}
}

// awaitUnblocked waits while a link is blocked, and returns false if the network has ended.
func (n *network) awaitUnblocked(from, to int) bool {
	for {
		n.mutex.Lock()
		unblocked := n.blocked[[2]int{from, to}]
		n.mutex.Unlock()
		if unblocked == nil {
			return n.ctx.Err() == nil
		}
		select {
		case <-unblocked:
		case <-n.ctx.Done():
			return false
		}
	}
}

// block holds up what one server sends to another.
func (n *network) block(from, to int) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.blocked[[2]int{from, to}] == nil {
		n.blocked[[2]int{from, to}] = make(chan struct{})
	}
}

// unblock restores all links.
func (n *network) unblock() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for link, unblocked := range n.blocked {
		close(unblocked)
		delete(n.blocked, link)
	}
}

func (n *network) close() {
	n.stop()
	n.tasks.Wait()
}
