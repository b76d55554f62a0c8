//go:build !linux

package port

import "net"

// tcpStateOf returns the zero state, because only Linux counts the unanswered probes of a socket.
func tcpStateOf(probedSocket) tcpState { return tcpState{} }

// startBuffersSmall does nothing, because only on Linux can a buffer whose size was set still grow.
func startBuffersSmall(net.Listener) {}
