package main

import (
	"fmt"
	"net"
	"strconv"
)

// The default ports of a local cluster: node 1 serves peers at 7301, clients at 7401 and its console at 7501, and so
// on. If a port is in use, the next free one is taken.
const (
	peerPort   = 7300
	clientPort = 7400
	adminPort  = 7500
	nodesMax   = 9
	portMax    = 60000 // the highest value of --port
)

// loopback is an address that only this machine can reach.
const loopback = "127.0.0.1"

// isFree reports whether a port can be taken.
func isFree(port int) bool {
	listener, err := net.Listen("tcp", localAddress(port))
	return err == nil && listener.Close() == nil
}

func localAddress(port int) string { return net.JoinHostPort(loopback, strconv.Itoa(port)) }

// freePort returns the first port from the wanted one on that is free and not yet assigned.
func freePort(wanted int, given map[int]bool) (int, error) {
	for port := wanted; port < wanted+1000; port++ {
		if !given[port] && isFree(port) {
			given[port] = true
			return port, nil
		}
	}
	return 0, fmt.Errorf("none of the ports %d to %d is free", wanted, wanted+999)
}
