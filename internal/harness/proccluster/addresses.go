package proccluster

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync/atomic"
)

// Ports are the same for all servers of a cluster, each of which has a host of its own. That needs Linux.
type Ports struct{ Client, Peer, Admin int }

// Addresses are where a server listens.
type Addresses struct{ ClientAddress, PeerAddress, AdminAddress string }

// Host returns the host that the addresses share.
func (a Addresses) Host() string {
	host, _, _ := net.SplitHostPort(a.ClientAddress) // This package has made the address.
	return host
}

// Subnets are assigned in sequence, since random subnets would collide among hundreds of clusters.
var (
	firstSubnet = rand.Uint32N(250 * 250)
	subnets     atomic.Uint32
)

// nextSubnet returns loopback addresses for one cluster, so that no other program takes a port while its server is
// down. Other systems than Linux may have only 127.0.0.1.
func nextSubnet() string {
	if runtime.GOOS != "linux" {
		return "127.0.0"
	}
	number := firstSubnet + subnets.Add(1)
	return fmt.Sprintf("127.%d.%d", 1+number/250%250, number%250)
}

// randomPort returns a port well below the ephemeral ports of outgoing connections.
func randomPort() int { return 10_000 + rand.IntN(20_000) }

// Host returns the loopback address of the server with a number. Only the address of server 1 exists on every system.
func (c *Cluster) Host(number int) string { return fmt.Sprintf("%s.%d", c.Subnet, number) }

// Address returns a port at the host of the server with a number.
func (c *Cluster) Address(number, port int) string { return fmt.Sprintf("%s:%d", c.Host(number), port) }

func (c *Cluster) addressesOf(number int) Addresses {
	return Addresses{
		ClientAddress: c.Address(number, c.Ports.Client),
		PeerAddress:   c.Address(number, c.Ports.Peer),
		AdminAddress:  c.Address(number, c.Ports.Admin),
	}
}

// ClientAddresses returns the client addresses of all servers, in their order.
func (c *Cluster) ClientAddresses() (addresses []string) {
	for _, s := range c.Servers {
		addresses = append(addresses, s.ClientAddress)
	}
	return addresses
}

// FreeAddresses returns free ports at the host of server 1. It never returns one twice.
func (c *Cluster) FreeAddresses() (free Addresses, err error) {
	for _, address := range []*string{&free.ClientAddress, &free.PeerAddress, &free.AdminAddress} {
		if *address, err = c.freeAddress(); err != nil {
			return Addresses{}, err
		}
	}
	return free, nil
}

func (c *Cluster) freeAddress() (address string, err error) {
	for range 100 {
		c.lastPort++
		var listener net.Listener
		if listener, err = net.Listen("tcp", c.Address(1, c.lastPort)); err == nil {
			return listener.Addr().String(), listener.Close()
		}
	}
	return "", err
}
