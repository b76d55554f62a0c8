package memnet

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// expectRead reads some bytes, for up to an hour, and checks how and after how long that ends.
func expectRead(t *testing.T, c net.Conn, bytes int, want error, wantAfter time.Duration) {
	t.Helper()
	begun := time.Now()
	c.SetReadDeadline(begun.Add(time.Hour))
	_, err := io.ReadFull(c, make([]byte, bytes))
	expectError(t, err, want)
	if got := time.Since(begun); got != wantAfter {
		t.Errorf("the read ended after %v, want %v", got, wantAfter)
	}
}

func withConnection(t *testing.T, test func(t *testing.T, n *Network, near, far net.Conn)) {
	virtualtime.Test(t, func(t *testing.T) {
		n := New()
		near, far := connected(t, n)
		test(t, n, near, far)
	})
}

func TestACutInOneDirectionLeavesTheOtherOpen(t *testing.T) {
	withConnection(t, func(t *testing.T, n *Network, near, far net.Conn) {
		n.Impair("a", "b", Impairment{Cut: true})
		near.Write([]byte{1})
		far.Write([]byte{1})
		expectRead(t, near, 1, nil, 0)
		expectRead(t, far, 1, os.ErrDeadlineExceeded, time.Hour)
	})
}

func TestOverlappingCutsEndWithTheLastRepair(t *testing.T) {
	withConnection(t, func(t *testing.T, n *Network, near, far net.Conn) {
		time.AfterFunc(time.Second, n.Impair("a", "b", Impairment{Cut: true}))
		time.AfterFunc(time.Minute, n.Impair("a", "b", Impairment{Cut: true}))
		near.Write([]byte{1})
		expectRead(t, far, 1, nil, time.Minute)
	})
}

func TestASlowAndNarrowLinkDelaysTheReceiverPacketByPacket(t *testing.T) {
	withConnection(t, func(t *testing.T, n *Network, near, far net.Conn) {
		n.Impair("a", "b", Impairment{Delay: time.Second, ByteTime: time.Millisecond})
		near.Write(make([]byte, packetBytes+7))
		expectRead(t, far, packetBytes, nil, time.Second+packetBytes*time.Millisecond)
		expectRead(t, far, 7, nil, 7*time.Millisecond)
	})
}

func TestASilencedConnectionTimesOutWhileANewOneWorks(t *testing.T) {
	withConnection(t, func(t *testing.T, n *Network, near, far net.Conn) {
		n.MaxSilence = func(string) time.Duration { return time.Minute }
		n.Silence("a", "b")
		near.Write([]byte{1})
		expectRead(t, far, 1, syscall.ETIMEDOUT, time.Minute)
		near, far = connected(t, n)
		near.Write([]byte{1})
		expectRead(t, far, 1, nil, 0)
	})
}

func TestAResetLosesWhatWasNotRead(t *testing.T) {
	withConnection(t, func(t *testing.T, n *Network, near, far net.Conn) {
		near.Write([]byte{1})
		n.Reset("b", "a")
		expectRead(t, far, 1, syscall.ECONNRESET, 0)
	})
}

func TestAHostWithoutPowerIsSilentUntilItReturnsAndResets(t *testing.T) {
	withConnection(t, func(t *testing.T, n *Network, near, far net.Conn) {
		n.PowerOff("b")
		far.Close()
		near.Write([]byte{1})
		time.AfterFunc(time.Minute, func() { n.PowerOn("b") })
		expectRead(t, near, 1, syscall.ECONNRESET, time.Minute)
	})
}

func TestAKilledProcessHasNothingOpenAndOpensNothing(t *testing.T) {
	p := New().Process("a")
	p.Listen("a:1")
	p.Dial(t.Context(), "a:1")
	if got := p.Unclosed(); len(got) != 3 {
		t.Errorf("got %q, want a listener and both ends of a connection", got)
	}
	p.Kill()
	p.Listen("a:1")
	_, err := p.Dial(t.Context(), "a:1")
	expectError(t, err, net.ErrClosed)
	if got := p.Unclosed(); len(got) != 0 {
		t.Errorf("got %q, want nothing", got)
	}
}

func TestAPowerFailureUndoesOnlyACloseThatWasNotSeen(t *testing.T) {
	for name, isSeen := range map[string]bool{"seen": true, "not seen": false} {
		t.Run(name, func(t *testing.T) {
			withConnection(t, func(t *testing.T, n *Network, near, far net.Conn) {
				far.Close()
				if isSeen {
					near.Read(make([]byte, 1))
				}
				n.PowerOff("b")
				if got := IsEnded(near); got != isSeen {
					t.Errorf("IsEnded is %t, want %t", got, isSeen)
				}
			})
		})
	}
}
