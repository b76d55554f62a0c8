package service

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/driftless-raft/driftless/raft"
)

// peerPortOffset is how far a member's default peer port lies below its client port, as 7300 lies below 7400.
const peerPortOffset = 100

// completeMembers validates and sorts Members, and derives any of this server's own addresses that are not set.
func (c *Config) completeMembers() error {
	if len(c.Members) == 0 {
		return nil
	}
	c.Members = slices.Sorted(slices.Values(c.Members))
	for i, member := range c.Members {
		if host, port := splitAddress(member); host == "" || port == 0 {
			return fmt.Errorf("service: Config.Members has %q, which must be a host and a port, as in 10.0.0.1:7400", member)
		}
		if i > 0 && member == c.Members[i-1] {
			return fmt.Errorf("service: Config.Members has %s twice", member)
		}
	}
	if len(c.Members) > raft.MaxMembers {
		return fmt.Errorf("service: Config.Members has %d addresses, and may have %d", len(c.Members), raft.MaxMembers)
	}
	if c.Listener != nil {
		c.Address = cmp.Or(c.Address, c.Listener.Addr().String())
	}
	c.Server.ClientAddress = cmp.Or(c.Server.ClientAddress, c.Address)
	c.Address = cmp.Or(c.Address, c.Server.ClientAddress)
	if !slices.Contains(c.Members, c.Server.ClientAddress) {
		return fmt.Errorf("service: this server's address %q is not among Config.Members %q: set Address, "+
			"or Server.ClientAddress, to one of them", c.Server.ClientAddress, c.Members)
	}
	if c.Server.Address != "" || c.Server.Listener != nil {
		return nil
	}
	listenHost, listenPort := splitAddress(c.Address)
	host, port := splitAddress(c.Server.ClientAddress)
	if min(listenPort, port) <= peerPortOffset {
		return fmt.Errorf("service: there is no port %d below that of %q: set Server.Address to the address for peers",
			peerPortOffset, c.Address)
	}
	c.Server.Address = net.JoinHostPort(listenHost, strconv.Itoa(listenPort-peerPortOffset))
	c.Server.Advertise = cmp.Or(c.Server.Advertise, net.JoinHostPort(host, strconv.Itoa(port-peerPortOffset)))
	return nil
}

// splitAddress returns the host and the port of an address. The port is 0 if the address is invalid.
func splitAddress(address string) (host string, port int) {
	host, text, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return host, 0
	}
	return host, int(number)
}
