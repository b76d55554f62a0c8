//go:build !linux

package port

// tcpStateOf knows nothing, since only Linux counts the unanswered probes of a socket.
func tcpStateOf(probedSocket) tcpState { return tcpState{} }
