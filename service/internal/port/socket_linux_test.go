package port

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAReceiveBufferBeginsSmallAndMayGrow(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	setReceiveBuffer(listener, smallReceiveBytes)
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := listener.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	raw, _ := accepted.SyscallConn()
	for _, want := range []int{smallReceiveBytes, usualReceiveBytes} {
		var size, window, locks int
		_ = raw.Control(func(descriptor uintptr) {
			size, _ = unix.GetsockoptInt(int(descriptor), unix.SOL_SOCKET, unix.SO_RCVBUF)
			window, _ = unix.GetsockoptInt(int(descriptor), unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP)
			locks, err = unix.GetsockoptInt(int(descriptor), unix.SOL_SOCKET, unix.SO_BUF_LOCK)
		})
		if err != nil {
			t.Skip("this kernel can't unlock a buffer's size:", err)
		}
		// A window that is much smaller than its buffer never grows.
		if size != want || window < want/3 || locks != 0 {
			t.Errorf("got %d bytes, a window of %d and the locks %d, want %d, about half of that, and none", size, window, locks, want)
		}
		setReceiveBuffer(accepted, usualReceiveBytes)
	}
}
