// Package memnet is a network in memory, for tests and simulation. It behaves as TCP does towards a program, on links
// that can be cut, slow or narrow. Addresses are a host and a port, and no name is resolved.
//
// Invariants:
//
//   - What a connection delivers is a prefix of what was written to it.
//   - All waiting is of the kind that lets the virtual time of package synctest pass.
//   - It draws no random numbers, and treats connections in the order of their creation.
package memnet

import (
	"context"
	"net"
	"sync"
	"time"
)

// A Dialer connects to an address.
type Dialer = func(ctx context.Context, address string) (net.Conn, error)

// A Network connects hosts. Its methods may be called by any goroutine. Its fields are optional, and set before its
// use.
type Network struct {
	// Latency sees all data that is sent from one address to another, and returns how long it takes on a sound link.
	// It must not call the network.
	Latency func(from, to string, data []byte) time.Duration
	// MaxSilence returns after how long without an acknowledgement a host gives up its connection to an address.
	MaxSilence func(remote string) time.Duration

	mutex     sync.Mutex // mutex also guards all processes, listeners and connections.
	changed   *sync.Cond // changed signals a change of a link or a host.
	listeners map[string]*Listener
	links     map[[2]string]*link
	off       map[string]bool // hosts without power
	dials     map[string]int
	open      []*connection // the oldest first

	bufferBytes int // See SetBufferBytes.
}

// New returns a network without listeners.
func New() *Network {
	n := &Network{
		listeners: map[string]*Listener{}, links: map[[2]string]*link{},
		off: map[string]bool{}, dials: map[string]int{},
		bufferBytes: defaultBufferBytes,
	}
	n.changed = sync.NewCond(&n.mutex)
	return n
}

// SetBufferBytes sets how much data may be under way or unread on each connection. The default is 256 KiB.
func (n *Network) SetBufferBytes(bytes int) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.bufferBytes = bytes
}

// Listen is [Process.Listen] for a process that is never killed.
func (n *Network) Listen(address string) *Listener { return n.Process(hostOf(address)).Listen(address) }

// Dialer returns [Process.Dial] of a process that is never killed.
func (n *Network) Dialer(host string) Dialer { return n.Process(host).Dial }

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
	for _, c := range n.open {
		if c.process.host == host && c.remote == address {
			count++
		}
	}
	return count
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func wake(waiting *sync.Cond) {
	waiting.L.Lock()
	defer waiting.L.Unlock()
	waiting.Broadcast()
}

// wait waits for a change, or for the first of some times. Those that are zero don't count.
func wait(changed *sync.Cond, times ...time.Time) {
	var first time.Time
	for _, at := range times {
		if !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	if !first.IsZero() {
		defer time.AfterFunc(time.Until(first), func() { wake(changed) }).Stop()
	}
	changed.Wait()
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }
