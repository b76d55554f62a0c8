package port

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// tcpStateOf asks the system about a socket, which may be nil.
func tcpStateOf(socket probedSocket) (state tcpState) {
	system, is := socket.(syscall.Conn)
	if !is {
		return state
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return state
	}
	_ = raw.Control(func(descriptor uintptr) { // Nothing is known of a socket that is closed.
		if info, err := unix.GetsockoptTCPInfo(int(descriptor), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			state.unansweredProbes = int(info.Probes)
			state.isClosedByPeer = info.State == unix.BPF_TCP_CLOSE_WAIT || info.State == unix.BPF_TCP_CLOSE
		}
	})
	return state
}
