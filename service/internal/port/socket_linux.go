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

// setReceiveBuffer sets the size with which the receive buffer of a connection begins, or those of a listener's
// connections. The buffers may still grow.
func setReceiveBuffer(of any, bytes int) {
	socket, is := of.(syscall.Conn)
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
			_ = unix.SetsockoptInt(int(descriptor), unix.SOL_SOCKET, unix.SO_RCVBUF, bytes/2) // Linux doubles it.
			_ = unix.SetsockoptInt(int(descriptor), unix.SOL_SOCKET, unix.SO_BUF_LOCK, 0)
			// A connection's window would stay at that of its former buffer, and so never make this buffer grow.
			if _, isConnection := of.(net.Conn); isConnection {
				_ = unix.SetsockoptInt(int(descriptor), unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP, bytes/2)
			}
		}
	})
}
