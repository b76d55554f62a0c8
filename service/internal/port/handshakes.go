package port

import (
	"crypto/tls"
	"io"
	"net"
	"runtime"
	"sync"
	"time"
)

// After an outage, thousands of clients may begin a TLS handshake at once. If all were computed together, the server's
// main loop and its established clients would wait behind them, and each handshake would end too late for its client.
// So handshakes take turns, in the order of their arrival, and leave half of the CPUs to other work.
//
// A turn begins when the client's first message is complete, and ends when the server sends its reply. So a slow client
// never has a turn while the server waits for that client.

// handshakeTurnMax ends the turn of a handshake that waits for something, such as a key in a remote service.
const handshakeTurnMax = 10 * time.Millisecond

// handshakeTurns holds an element for each handshake whose turn it is.
type handshakeTurns chan struct{}

func newHandshakeTurns() handshakeTurns { return make(handshakeTurns, max(1, runtime.GOMAXPROCS(0)/2)) }

// limit returns TLS settings with which each handshake on a [queuedConnection] waits for its turn.
func (t handshakeTurns) limit(settings *tls.Config) *tls.Config {
	settings = settings.Clone()
	choose := settings.GetConfigForClient
	settings.GetConfigForClient = func(client *tls.ClientHelloInfo) (*tls.Config, error) {
		if err := t.await(client); err != nil || choose == nil {
			return nil, err
		}
		return choose(client)
	}
	return settings
}

// await waits for the turn of a handshake. It returns [io.EOF] if the client has left meanwhile.
func (t handshakeTurns) await(client *tls.ClientHelloInfo) error {
	connection, _ := client.Conn.(*queuedConnection)
	select {
	case t <- struct{}{}:
	case <-client.Context().Done():
		return client.Context().Err()
	}
	end := sync.OnceFunc(func() { <-t })
	timer := time.AfterFunc(handshakeTurnMax, end)
	connection.turn = func() {
		timer.Stop()
		end()
	}
	if tcpStateOf(socketOf(connection)).isClosedByPeer {
		return io.EOF
	}
	return nil
}

// A queuedConnection lies below TLS, and ends the turn of its handshake with its first write.
type queuedConnection struct {
	net.Conn
	turn func() // ends the turn; nil: it has none
}

// Write implements [net.Conn]. A handshake that fails writes an alert, so its turn ends here as well.
func (c *queuedConnection) Write(data []byte) (int, error) {
	if c.turn != nil {
		c.turn()
		c.turn = nil
	}
	return c.Conn.Write(data)
}

// NetConn returns the connection below.
func (c *queuedConnection) NetConn() net.Conn { return c.Conn }
