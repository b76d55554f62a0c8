// Package memnet is a network in memory, for tests. All its waiting is of the kind that lets the virtual time of package
// synctest pass. Addresses are a host and a port, and no name is resolved.
package memnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// A Dialer connects to an address.
type Dialer = func(ctx context.Context, address string) (net.Conn, error)

// DialerOf returns the dialer of a listener's host if it is a [Listener] or embeds one, and otherwise nil. That is how a
// server that is given such a listener comes to use its network.
func DialerOf(listener net.Listener) Dialer {
	if l, is := listener.(interface{ dialer() Dialer }); is {
		return l.dialer()
	}
	return nil
}

// A Network connects hosts. Its methods may be called by any goroutine.
type Network struct {
	mutex     sync.Mutex // also of all listeners and connections
	healed    *sync.Cond
	listeners map[string]*Listener
	cut       map[[2]string]bool
	dials     map[string]int
	open      map[*connection]bool
}

// New returns a network without listeners.
func New() *Network {
	n := &Network{listeners: map[string]*Listener{}, cut: map[[2]string]bool{}, dials: map[string]int{}, open: map[*connection]bool{}}
	n.healed = sync.NewCond(&n.mutex)
	return n
}

// Listen listens at an address, in place of an earlier listener.
func (n *Network) Listen(address string) *Listener {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	l := &Listener{network: n, address: address, changed: sync.NewCond(&n.mutex)}
	n.listeners[address] = l
	return l
}

// Dialer returns the dialer of a host. It is refused at once where nothing listens, and waits while the link is cut.
func (n *Network) Dialer(host string) Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		defer context.AfterFunc(ctx, func() { wake(n.healed) })()
		n.mutex.Lock()
		defer n.mutex.Unlock()
		n.dials[address]++
		for n.cut[link(host, hostOf(address))] && ctx.Err() == nil {
			n.healed.Wait()
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		l := n.listeners[address]
		if l == nil || l.closed {
			return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
		}
		near, far := n.connect(net.JoinHostPort(host, "50000"), address)
		l.waiting = append(l.waiting, far)
		l.changed.Broadcast()
		return near, nil
	}
}

// Cut lets nothing pass between two hosts, in either direction. As with TCP, what is sent meanwhile arrives after Heal.
func (n *Network) Cut(a, b string) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.cut[link(a, b)] = true
}

// Heal ends all cuts.
func (n *Network) Heal() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	clear(n.cut)
	n.healed.Broadcast()
	for c := range n.open {
		c.changed.Broadcast()
	}
}

// Dials returns how often an address has been dialled.
func (n *Network) Dials(address string) int {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.dials[address]
}

// Open returns how many connections between a host and an address the host has not closed.
func (n *Network) Open(host, address string) (count int) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for c := range n.open {
		if hostOf(c.local) == host && c.remote == address {
			count++
		}
	}
	return count
}

func link(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func wake(waiting *sync.Cond) {
	waiting.L.Lock()
	defer waiting.L.Unlock()
	waiting.Broadcast()
}

// A Listener accepts connections of a [Network].
type Listener struct {
	network *Network
	address string
	changed *sync.Cond
	waiting []*connection
	closed  bool
}

func (l *Listener) dialer() Dialer { return l.network.Dialer(hostOf(l.address)) }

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
	for _, c := range l.waiting {
		c.close()
	}
	l.waiting, l.closed = nil, true
	l.changed.Broadcast()
	return nil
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
