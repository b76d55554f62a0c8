package port

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// withDescriptor calls use with the file descriptor of a socket, unless the socket is nil, closed or simulated.
func withDescriptor(socket any, use func(descriptor int)) {
	if system, is := socket.(syscall.Conn); is {
		if raw, err := system.SyscallConn(); err == nil {
			_ = raw.Control(func(descriptor uintptr) { use(int(descriptor)) })
		}
	}
}

// tcpStateOf asks the kernel about a socket. It returns the zero state if the socket is nil, closed or simulated.
func tcpStateOf(socket probedSocket) (state tcpState) {
	withDescriptor(socket, func(descriptor int) {
		if info, err := unix.GetsockoptTCPInfo(descriptor, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			state.unansweredProbes = int(info.Probes)
			state.isClosedByPeer = info.State == unix.BPF_TCP_CLOSE_WAIT || info.State == unix.BPF_TCP_CLOSE
		}
	})
	return state
}

// setReceiveBuffer sets the size with which the receive buffer of a connection begins, or those of a listener's
// connections. The buffers may still grow. It returns the former size, or 0 if it has changed nothing.
func setReceiveBuffer(socket any, bytes int) (former int) {
	withDescriptor(socket, func(descriptor int) {
		// Setting a size also locks it. A size that the application has locked stays, and so does the default before
		// Linux 5.14, which can't unlock it again.
		if locks, err := unix.GetsockoptInt(descriptor, unix.SOL_SOCKET, unix.SO_BUF_LOCK); err != nil || locks != 0 {
			return
		}
		former, _ = unix.GetsockoptInt(descriptor, unix.SOL_SOCKET, unix.SO_RCVBUF)
		_ = unix.SetsockoptInt(descriptor, unix.SOL_SOCKET, unix.SO_RCVBUF, bytes/2) // Linux doubles it.
		_ = unix.SetsockoptInt(descriptor, unix.SOL_SOCKET, unix.SO_BUF_LOCK, 0)
		// A connection's window would stay at that of its former buffer, and so never make this buffer grow.
		if _, isConnection := socket.(net.Conn); isConnection {
			_ = unix.SetsockoptInt(descriptor, unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP, bytes/2)
		}
	})
	return former
}
