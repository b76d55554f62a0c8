//go:build !linux

package port

// tcpStateOf returns the zero state, because only Linux counts the unanswered probes of a socket.
func tcpStateOf(probedSocket) tcpState { return tcpState{} }

// setReceiveBuffer does nothing, because only on Linux can a buffer whose size was set still grow.
func setReceiveBuffer(any, int) int { return 0 }
