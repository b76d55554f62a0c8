package memnet

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"
)

// A Process owns listeners and connections on a host.
type Process struct {
	network   *Network
	host      string
	listeners []*Listener
	killed    bool
}

// Process returns a new process on a host.
func (n *Network) Process(host string) *Process { return &Process{network: n, host: host} }

// Listen listens at an address, in place of an earlier listener. A killed process gets a closed listener.
func (p *Process) Listen(address string) *Listener {
	n := p.network
	n.mutex.Lock()
	defer n.mutex.Unlock()
	l := &Listener{network: n, process: p, address: address, changed: sync.NewCond(&n.mutex), closed: p.killed}
	if !p.killed {
		n.listeners[address], p.listeners = l, append(p.listeners, l)
	}
	return l
}

// Dial connects to an address, or is refused if nothing listens there. Either takes a round trip, so it waits while a
// direction is cut or the host has no power.
func (p *Process) Dial(ctx context.Context, address string) (net.Conn, error) {
	n, to := p.network, hostOf(address)
	defer context.AfterFunc(ctx, func() { wake(n.changed) })()
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.dials[address]++
	answeredAt := time.Now().Add(n.link(p.host, to).Delay + n.link(to, p.host).Delay)
	for {
		switch l := n.listeners[address]; {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case p.killed:
			return nil, net.ErrClosed
		case !n.answers(p.host, to):
			n.changed.Wait()
		case !passed(answeredAt):
			wait(n.changed, answeredAt)
		case l == nil || l.closed:
			return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
		default:
			return n.connect(p, l), nil
		}
	}
}

// Kill closes all that the process has open, as the system does, and lets it open nothing more. What it has sent still
// arrives.
func (p *Process) Kill() {
	p.network.change(func() {
		p.killed = true
		for _, l := range p.listeners {
			l.close()
		}
		for _, c := range slices.Clone(p.network.open) {
			if c.process == p {
				c.close()
			}
		}
	})
}

// Unclosed describes the listeners and connections that the process has open.
func (p *Process) Unclosed() (open []string) {
	p.network.mutex.Lock()
	defer p.network.mutex.Unlock()
	for _, l := range p.listeners {
		if !l.closed {
			open = append(open, "a listener at "+l.address)
		}
	}
	for _, c := range p.network.open {
		if c.process == p {
			open = append(open, fmt.Sprintf("a connection between %s and %s", c.local, c.remote))
		}
	}
	return open
}
