package environment

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestTheSystemEndsALinkAfterTwoSecondsWithoutAcknowledgement(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	connection, err := Environment{}.DialPeer(t.Context(), listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	raw, err := connection.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var timeoutMs int
	failed := raw.Control(func(socket uintptr) {
		timeoutMs, err = syscall.GetsockoptInt(int(socket), syscall.IPPROTO_TCP, tcpUserTimeout)
	})
	if err := errors.Join(failed, err); err != nil || timeoutMs != 2000 {
		t.Errorf("the timeout is %d ms (%v)", timeoutMs, err)
	}
}
