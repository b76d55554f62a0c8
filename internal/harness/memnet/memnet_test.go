package memnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

// connected returns both ends of a connection from host a to host b.
func connected(t *testing.T, n *Network) (near, far net.Conn) {
	t.Helper()
	listener := n.Listen("b:1")
	near, err := n.Dialer("a")(t.Context(), "b:1")
	if err != nil {
		t.Fatal(err)
	}
	if far, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	return near, far
}

func expectError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAConnectionBuffersALimitedAmountAndDeliversItAfterClose(t *testing.T) {
	n := New()
	near, far := connected(t, n)
	go func() {
		near.Write(make([]byte, 3*defaultBufferBytes))
		near.Close()
	}()
	if got, err := io.ReadAll(far); len(got) != 3*defaultBufferBytes || err != nil || n.Open("a", "b:1") != 0 {
		t.Errorf("%d bytes, %v, and %d open connections", len(got), err, n.Open("a", "b:1"))
	}
	_, err := far.Write([]byte{1})
	expectError(t, err, syscall.EPIPE)
	near, _ = connected(t, n)
	near.SetWriteDeadline(time.Now().Add(time.Millisecond))
	_, err = near.Write(make([]byte, defaultBufferBytes+1))
	expectError(t, err, os.ErrDeadlineExceeded)
}

func TestNothingPassesACutUntilItIsHealed(t *testing.T) {
	n := New()
	near, far := connected(t, n)
	n.Cut("b", "a")
	near.Write([]byte("sent"))
	near.Close()
	far.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := far.Read(make([]byte, 1))
	expectError(t, err, os.ErrDeadlineExceeded)
	limited, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err = n.Dialer("a")(limited, "b:2")
	expectError(t, err, context.DeadlineExceeded)

	n.Heal()
	far.SetReadDeadline(time.Time{})
	if got, err := io.ReadAll(far); string(got) != "sent" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	_, err = n.Dialer("a")(t.Context(), "b:2")
	expectError(t, err, syscall.ECONNREFUSED)
}
