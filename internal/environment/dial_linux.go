package environment

import (
	"errors"
	"syscall"
)

const tcpUserTimeout = 18 // TCP_USER_TIMEOUT, in milliseconds

// setUserTimeout ends a connection if the peer's system acknowledges nothing for MaxPeerSilence.
func setUserTimeout(_, _ string, connection syscall.RawConn) error {
	var refused error
	err := connection.Control(func(socket uintptr) {
		refused = syscall.SetsockoptInt(int(socket), syscall.IPPROTO_TCP, tcpUserTimeout, int(MaxPeerSilence.Milliseconds()))
	})
	return errors.Join(err, refused)
}
