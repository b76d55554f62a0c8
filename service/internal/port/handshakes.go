package port

import (
	"container/list"
	"context"
	"crypto/tls"
	"io"
	"net"
	"runtime"
	"sync"
	"time"
)

// The queue of TLS handshakes
//
// After an outage, thousands of clients may begin a TLS handshake at once. If all handshakes were computed together,
// the server's main loop and its established clients would wait behind them, and each handshake would end too late for
// its client. So a handshake needs a turn, and there are only half as many turns as CPUs, but at least one.
//
//	the ClientHello is complete      the turn begins      the server writes its reply
//	             |---- in the queue ----|------ computing ------|---- the rest needs no turn ---->
//
// A turn begins only when the client's first message is complete, and ends when the server sends its reply, or after
// [handshakeTurnMax]. So a slow client never has a turn while the server waits for that client.
//
// The newest handshake goes first, because its client has the most time left. In the order of arrival, a long queue
// would give every turn to a client that is about to give up, and that client would then join the queue again. A
// handshake leaves the queue without any work when its client hangs up, or when its connection's deadline passes.

// handshakeTurnMax is the longest time for which a handshake keeps its turn. A handshake that waits for something, such
// as a key in a remote service, continues without its turn, so that it does not hold up the queue.
const handshakeTurnMax = 10 * time.Millisecond

// handshakeTurns limits how many handshakes are computed at a time.
type handshakeTurns struct {
	mutex sync.Mutex
	// free is the number of unused turns. It is 0 while any handshake waits.
	free int
	// waiting has a channel for each queued handshake, the newest last. Closing a channel gives its handshake a turn.
	waiting list.List
}

func newHandshakeTurns() *handshakeTurns {
	return &handshakeTurns{free: max(1, runtime.GOMAXPROCS(0)/2)}
}

// limit returns TLS settings with which each handshake on a [queuedConnection] waits for its turn.
func (t *handshakeTurns) limit(settings *tls.Config) *tls.Config {
	settings = settings.Clone()
	choose := settings.GetConfigForClient
	settings.GetConfigForClient = func(client *tls.ClientHelloInfo) (*tls.Config, error) {
		connection, _ := client.Conn.(*queuedConnection)
		err := t.begin(client.Context(), connection)
		if err != nil || choose == nil {
			return nil, err
		}
		return choose(client)
	}
	return settings
}

// begin waits for a handshake's turn, and arranges for that turn to end. It returns [io.EOF] if the client has left.
func (t *handshakeTurns) begin(ctx context.Context, connection *queuedConnection) error {
	err := t.await(ctx, connection)
	if err != nil {
		return err
	}
	end := sync.OnceFunc(t.pass)
	timer := time.AfterFunc(handshakeTurnMax, end)
	connection.turn = func() {
		timer.Stop()
		end()
	}
	if tcpStateOf(socketOf(connection)).isClosedByPeer { // The client may have left before it was accepted.
		return io.EOF
	}
	// The wait was not the client's fault, and the work would be lost if the deadline passed right after it.
	return connection.SetDeadline(time.Now().Add(detectTimeout))
}

// await blocks until the handshake has a turn. If the client hangs up, the deadline passes or the context ends first,
// await returns an error, and the handshake has no turn.
func (t *handshakeTurns) await(ctx context.Context, connection *queuedConnection) (err error) {
	t.mutex.Lock()
	if t.free > 0 {
		t.free--
		t.mutex.Unlock()
		return nil
	}
	turn := make(chan struct{})
	place := t.waiting.PushBack(turn)
	t.mutex.Unlock()
	select {
	case <-turn:
		return nil
	case err = <-connection.readAhead():
	case <-ctx.Done():
		err = ctx.Err()
	}
	t.mutex.Lock()
	t.waiting.Remove(place)
	t.mutex.Unlock()
	select {
	case <-turn: // The turn has come at the same moment.
		t.pass()
	default:
	}
	return err
}

// pass gives a turn that has ended to the newest waiting handshake, or frees the turn if no handshake waits.
func (t *handshakeTurns) pass() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	newest := t.waiting.Back()
	if newest == nil {
		t.free++
		return
	}
	turn, _ := t.waiting.Remove(newest).(chan struct{})
	close(turn)
}

// A queuedConnection lies below TLS, and ends the turn of its handshake with its first write.
type queuedConnection struct {
	net.Conn
	// turn ends the handshake's turn. It is nil while the handshake has no turn.
	turn func()
	// ahead receives what readAhead has read. It is nil unless Read has yet to collect that result.
	ahead chan []byte
}

// readAhead begins the connection's next read in the background, and returns a channel that receives the error if that
// read fails. A client is silent until the server replies, so the read ends early only if the client hangs up or the
// deadline passes.
func (c *queuedConnection) readAhead() <-chan error {
	ahead, failed := make(chan []byte, 1), make(chan error, 1)
	c.ahead = ahead
	go func() {
		first := make([]byte, 1)
		n, err := c.Conn.Read(first)
		if err != nil {
			failed <- err
		}
		ahead <- first[:n]
	}()
	return failed
}

// Read implements [net.Conn]. It first returns the byte that readAhead has read, if any.
func (c *queuedConnection) Read(into []byte) (int, error) {
	if c.ahead != nil {
		first := <-c.ahead
		c.ahead = nil
		if len(first) > 0 {
			return copy(into, first), nil
		}
	}
	return c.Conn.Read(into)
}

// Write implements [net.Conn]. A handshake that fails writes an alert, so its turn ends here as well.
func (c *queuedConnection) Write(data []byte) (int, error) {
	if c.turn != nil {
		c.turn()
		c.turn = nil
	}
	return c.Conn.Write(data)
}

// NetConn returns the wrapped connection.
func (c *queuedConnection) NetConn() net.Conn { return c.Conn }
