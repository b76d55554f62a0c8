package service

import (
	"cmp"
	"errors"
	"fmt"
	"net"

	"github.com/driftless-raft/driftless/internal/environment"
)

// Applications retry [New] in two ways if the client port is busy. Some pass the same Server.Listener again, which
// releases up to 0.12.0 left open. Others listen anew at its address, which needs the old listener closed, as 0.13.0
// promises. Both ways work, because New closes the listener and a retry reopens it. Where reopening is impossible, the
// listener stays open, since the second way then fails with an error, whereas the first would start a deaf server.

// listenForClients sets c.Listener to a new listener at c.Address.
func (c *Config) listenForClients() error {
	c.Address = cmp.Or(c.Address, "127.0.0.1:0")
	listener, err := environment.Of(&c.Server).Listen(c.Address)
	if err != nil {
		if reopenable(c.Server.Listener) != nil {
			_ = c.Server.Listener.Close() // The busy port is the error to report.
		}
		return fmt.Errorf("service: can't listen for clients: %w", err)
	}
	c.Listener = listener
	return nil
}

// reopenable returns a listener as a TCP listener if listening at its address gives its equal, and otherwise nil. A
// listener at 0.0.0.0 accepts only IPv4, but a new one at that address would also accept IPv6.
func reopenable(listener net.Listener) *net.TCPListener {
	plain, is := listener.(*net.TCPListener)
	if !is {
		return nil
	}
	if address, is := plain.Addr().(*net.TCPAddr); !is || address.IP.Equal(net.IPv4zero) {
		return nil
	}
	return plain
}

// reopenPeerListener replaces a closed c.Server.Listener by a new listener at the same address, if that is possible.
func (c *Config) reopenPeerListener() error {
	old := reopenable(c.Server.Listener)
	if old == nil || !isClosed(old) {
		return nil
	}
	listener, err := environment.Of(&c.Server).Listen(old.Addr().String())
	if err != nil {
		return fmt.Errorf("service: Server.Listener is closed, and can't be reopened: %w", err)
	}
	c.Server.Listener = listener
	return nil
}

func isClosed(listener *net.TCPListener) bool {
	socket, err := listener.SyscallConn()
	return err == nil && errors.Is(socket.Control(func(uintptr) {}), net.ErrClosed)
}

// closeListeners closes the listeners that [New] owns after it has failed, and returns the reason of that failure.
func (c *Config) closeListeners(reason error) error {
	for _, listener := range []net.Listener{c.Listener, c.Server.Listener} {
		if listener != nil {
			_ = listener.Close() // A failed server.New has closed its listener already.
		}
	}
	return reason
}
