package port

import (
	"net"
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

// firstReceiveBytes is half of the receive buffer with which a connection begins, because Linux doubles the number.
const firstReceiveBytes = 16 << 10

// startBuffersSmall makes the receive buffers of a listener's connections begin small, and grow with the speed at which
// the server reads. Linux begins with 128 KiB, which thousands of uploads fill at once, and which count towards the
// memory of a container.
func startBuffersSmall(listener net.Listener) {
	socket, is := listener.(syscall.Conn)
	if !is {
		return
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(descriptor uintptr) {
		// Setting a size also locks it. A size that the application has locked stays, and so does the default before
		// Linux 5.14, which can't unlock it again.
		if locks, err := unix.GetsockoptInt(int(descriptor), unix.SOL_SOCKET, unix.SO_BUF_LOCK); err == nil && locks == 0 {
			_ = unix.SetsockoptInt(int(descriptor), unix.SOL_SOCKET, unix.SO_RCVBUF, firstReceiveBytes)
			_ = unix.SetsockoptInt(int(descriptor), unix.SOL_SOCKET, unix.SO_BUF_LOCK, 0)
		}
	})
}
