package port

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// beginHandshakes starts some, with one turn for all. Each calls a function in its turn, and then fails.
func beginHandshakes(count int, inTurn func()) (wait func()) {
	settings := (&handshakeTurns{free: 1}).limit(&tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		inTurn()
		return nil, errors.New("no certificate")
	}})
	var all sync.WaitGroup
	for range count {
		accepted, client := net.Pipe()
		all.Go(func() { _ = tls.Client(client, &tls.Config{InsecureSkipVerify: true}).Handshake() })
		all.Go(func() {
			defer accepted.Close()
			_ = tls.Server(&queuedConnection{Conn: accepted}, settings).Handshake()
		})
	}
	return all.Wait
}

func TestHandshakesTakeTurnsWithoutAPause(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		begun := time.Now()
		beginHandshakes(20, func() { time.Sleep(9 * time.Millisecond) })()
		if got, want := time.Since(begun), 20*9*time.Millisecond; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestAHandshakeThatWaitsForAKeyHoldsUpTheOthersOnlyBriefly(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		begun := time.Now()
		beginHandshakes(20, func() { time.Sleep(time.Second) })()
		if got, want := time.Since(begun), 19*10*time.Millisecond+time.Second; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestClientsThatStopInTheirFirstMessageTakeNoTurn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var turns atomic.Int32
		m := startMux(t, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			turns.Add(1)
			return nil, errors.New("no certificate")
		}})
		for range 100 {
			stalled := m.connect(nil)
			defer stalled.Close()
			stalled.Write([]byte{22, 3, 1, 1, 0, 1})
		}
		go tls.Client(m.connect(nil), &tls.Config{InsecureSkipVerify: true}).Handshake()
		if synctest.Wait(); turns.Load() != 1 {
			t.Errorf("got %d turns, want 1 at once", turns.Load())
		}
	})
}

func TestAHandshakeIsSkippedOnlyIfItsClientHasLeft(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the state of a socket")
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	errInTurn := errors.New("the handshake has had its turn")
	settings := newHandshakeTurns().limit(&tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return nil, errInTurn
	}})
	near, far := net.Pipe()
	go tls.Client(near, &tls.Config{InsecureSkipVerify: true}).Handshake()
	hello := make([]byte, 16<<10)
	length, _ := far.Read(hello)
	far.Close()
	for hasLeft, want := range map[bool]error{false: errInTurn, true: io.EOF} {
		client, _ := net.Dial("tcp", listener.Addr().String())
		accepted, _ := listener.Accept()
		client.Write(hello[:length])
		for hasLeft && !tcpStateOf(socketOf(accepted)).isClosedByPeer {
			client.Close()
		}
		if got := tls.Server(&queuedConnection{Conn: accepted}, settings).Handshake(); !errors.Is(got, want) {
			t.Errorf("has left %t: got %v, want %v", hasLeft, got, want)
		}
		_ = errors.Join(client.Close(), accepted.Close())
	}
}
