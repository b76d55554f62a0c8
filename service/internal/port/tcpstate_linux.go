package port

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// tcpStateOf asks the kernel about a socket. It returns the zero state if the socket is nil, closed or simulated.
func tcpStateOf(socket probedSocket) (state tcpState) {
	system, is := socket.(syscall.Conn)
	if !is {
		return state
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return state
	}
	// Control fails for a closed socket, whose state then stays zero.
	_ = raw.Control(func(descriptor uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(descriptor), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			state.unansweredProbes = int(info.Probes)
			state.isClosedByPeer = info.State == unix.BPF_TCP_CLOSE_WAIT || info.State == unix.BPF_TCP_CLOSE
		}
	})
	return state
}
