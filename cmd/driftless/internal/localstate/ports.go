package localstate

import (
	"fmt"
	"net"
	"strconv"
)

// The default ports of a local cluster: node 1 serves peers at 7301, clients at 7401 and its console at 7501, and so
// on. If a port is in use, the next free one is taken.
const (
	PeerPort   = 7300
	ClientPort = 7400
	AdminPort  = 7500
	NodesMax   = 9
	PortMax    = 60000 // the highest value of --port
)

// Loopback is an address that only this machine can reach.
const Loopback = "127.0.0.1"

// IsFree reports whether a port can be taken.
func IsFree(port int) bool {
	listener, err := net.Listen("tcp", Address(port))
	return err == nil && listener.Close() == nil
}

// Address returns the loopback address with a port.
func Address(port int) string { return net.JoinHostPort(Loopback, strconv.Itoa(port)) }

// FreePort returns the first port, counting up from wanted, that is free and not in given. It adds the port to given.
func FreePort(wanted int, given map[int]bool) (int, error) {
	for port := wanted; port < wanted+1000; port++ {
		if !given[port] && IsFree(port) {
			given[port] = true
			return port, nil
		}
	}
	return 0, fmt.Errorf("none of the ports %d to %d is free", wanted, wanted+999)
}
