package port

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// The operator has raised the system's default, which the listener's own size stands for.
func TestReceiveBuffersBeginWithTheSystemsSizeUntilTheMemoryIsShortAndMayGrow(t *testing.T) {
	const raised = 200 << 10
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if setReceiveBuffer(listener, raised) == 0 {
		t.Skip("this kernel can't unlock a buffer's size")
	}
	limit := New(&Config{Listener: listener, MemoryBytes: 2 * receiveShare * raised}).limit
	defer limit.closeAll()
	for i, want := range []int{raised, raised, smallReceiveBytes} {
		client, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() })
		accepted, err := listener.AcceptTCP()
		if err == nil {
			_, err = limit.admit(accepted)
		}
		if err != nil {
			t.Fatal(err)
		}
		var size, window, locks int
		withDescriptor(accepted, func(descriptor int) {
			size, _ = unix.GetsockoptInt(descriptor, unix.SOL_SOCKET, unix.SO_RCVBUF)
			window, _ = unix.GetsockoptInt(descriptor, unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP)
			locks, _ = unix.GetsockoptInt(descriptor, unix.SOL_SOCKET, unix.SO_BUF_LOCK)
		})
		// A window that is much smaller than its buffer never grows.
		if size != want || window < want/3 || locks != 0 {
			t.Errorf("connection %d: got %d bytes, a window of %d and the locks %d, want %d, about half of that, and none",
				i+1, size, window, locks, want)
		}
	}
}
