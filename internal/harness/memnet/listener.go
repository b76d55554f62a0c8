package memnet

import (
	"net"
	"net/netip"
	"sync"
)

// A Listener accepts connections of a [Network].
type Listener struct {
	network *Network
	process *Process
	address string
	changed *sync.Cond
	waiting []*connection
	closed  bool
}

// Accept implements [net.Listener].
func (l *Listener) Accept() (net.Conn, error) {
	l.network.mutex.Lock()
	defer l.network.mutex.Unlock()
	for len(l.waiting) == 0 {
		if l.closed {
			return nil, net.ErrClosed
		}
		l.changed.Wait()
	}
	next := l.waiting[0]
	l.waiting = l.waiting[1:]
	return next, nil
}

// Close implements [net.Listener].
func (l *Listener) Close() error {
	l.network.mutex.Lock()
	defer l.network.mutex.Unlock()
	l.close()
	return nil
}

func (l *Listener) close() {
	for _, c := range l.waiting {
		c.close()
	}
	l.waiting, l.closed = nil, true
	l.changed.Broadcast()
}

// Addr implements [net.Listener]. It is a [net.TCPAddr] if the host is an IP address.
func (l *Listener) Addr() net.Addr { return addressOf(l.address) }

func addressOf(address string) net.Addr {
	if parsed, err := netip.ParseAddrPort(address); err == nil {
		return net.TCPAddrFromAddrPort(parsed)
	}
	return namedAddress(address)
}

type namedAddress string

// Network implements [net.Addr].
func (namedAddress) Network() string { return "tcp" }

func (a namedAddress) String() string { return string(a) }
