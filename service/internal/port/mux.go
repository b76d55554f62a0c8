package port

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/logging"
	"github.com/driftless-raft/driftless/internal/plainhttp"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/failures"
)

// http2Preface is the beginning of every HTTP/2 connection, and so of every gRPC connection. No HTTP/1 request begins
// with these bytes.
const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// detectTimeout is how long a client may take to reveal its protocol. With TLS, it also limits the wait for the
// handshake's turn, and starts again when that turn begins.
const detectTimeout = 10 * time.Second

// A Mux lets gRPC and HTTP/1 share one port. The server of each protocol wants a listener of its own, so the Mux
// accepts all connections, performs the TLS handshake, and hands each connection to [Mux.GRPC] or [Mux.HTTP].
//
// With TLS, the negotiated protocol (ALPN) decides. A client that offers HTTP/1, as curl does, gets HTTP/1, and gRPC
// clients offer only HTTP/2. In plaintext, or if the client offers no protocol, the first bytes decide.
//
// Each connection is examined in its own goroutine and under a deadline, so a slow client holds up no other client. A
// Mux is safe for concurrent use.
type Mux struct {
	listener net.Listener
	// tls is nil for plaintext.
	tls          *tls.Config
	problems     *problems.List
	warnings     logging.RateLimited
	causes       failures.Causes
	certificates *failures.Certificates
	limit        *connectionLimit
	grpc, http   *muxListener
	detections   sync.WaitGroup
}

// A Config holds the dependencies and settings of a [Mux].
type Config struct {
	// Listener supplies the connections. [Mux.Run] closes it when its context ends.
	Listener net.Listener
	// TLS secures the connections. If it is nil, they use plaintext.
	TLS *tls.Config
	// MemoryBytes is the memory of the process, which limits the connections. 0 means no limit.
	MemoryBytes int64
	// Problems is told when a connection can't be accepted, and supplies the logger.
	Problems *problems.List
	// Causes is told why a client was refused.
	Causes failures.Causes
	// Certificates is told the result of each TLS handshake.
	Certificates *failures.Certificates
}

// New returns a Mux, which accepts no connections until [Mux.Run] is called.
func New(c *Config) *Mux {
	listener, settings := c.Listener, c.TLS
	memory := c.MemoryBytes
	if settings != nil {
		settings = newHandshakeTurns().limit(withProtocols(settings))
		memory /= 2 // The buffers and the stacks of TLS double what a connection takes.
	}
	limit := newConnectionLimit(openFilesMax(), memory)
	limit.limitReceiveBuffers(listener, memory)
	return &Mux{
		listener: listener, tls: settings, problems: c.Problems, causes: c.Causes,
		certificates: c.Certificates, limit: limit,
		grpc: newMuxListener(listener.Addr()), http: newMuxListener(listener.Addr()),
	}
}

// Address returns the address on which the mux listens.
func (m *Mux) Address() net.Addr { return m.listener.Addr() }

// GRPC returns the listener for gRPC connections, whose TLS handshakes are already done. Serve it with [GRPCOptions].
func (m *Mux) GRPC() net.Listener { return m.grpc }

// HTTP returns the listener for HTTP/1 connections, whose TLS handshakes are already done. Serve it with
// [NewHTTPServer].
func (m *Mux) HTTP() net.Listener { return m.http }

// OpenConnections returns the number of accepted connections that have not been closed yet.
func (m *Mux) OpenConnections() int64 { return m.limit.open.Load() }

// CloseConnections closes all connections in the background, including those that were handed over. A gRPC server can't
// do that for a connection whose HTTP/2 handshake is incomplete, and does not stop before that handshake has timed out.
func (m *Mux) CloseConnections() { m.limit.closeAll() }

// withProtocols returns a copy of TLS settings that offers the supported protocols. So do the settings that the copy
// chooses for individual clients.
func withProtocols(settings *tls.Config) *tls.Config {
	settings = settings.Clone()
	// The protocols are in order of preference. The handshake would fail for a client that offers none of them.
	settings.NextProtos = []string{"http/1.1", "h2", "http/1.0"}
	if choose := settings.GetConfigForClient; choose != nil {
		settings.GetConfigForClient = func(client *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := choose(client)
			if chosen != nil {
				chosen = withProtocols(chosen)
			}
			return chosen, err
		}
	}
	return settings
}

// Run accepts connections until the context ends or the listener is closed. Before it returns, it waits until each
// accepted connection has been handed over or closed. It does not close the connections that it has handed over.
func (m *Mux) Run(ctx context.Context) {
	defer m.detections.Wait()
	defer context.AfterFunc(ctx, func() { _ = m.listener.Close() })()
	for {
		connection, err := m.listener.Accept()
		if err == nil {
			connection, err = m.limit.admit(connection)
		}
		// A connection that is accepted after the context has ended goes on to dispatch, which closes it.
		if err != nil && ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			return
		}
		// The error may be temporary, such as too many open files, so the loop goes on.
		if err != nil {
			m.problems.Set(problems.NoClientAccepted, "", "", err)
			// There is no pause in this case, so that the next client also learns at once that it is refused.
			if errors.Is(err, errTooManyConnections) {
				m.causes.Note(recording.TooManyClients)
				continue
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(50 * time.Millisecond):
			}
			continue
		}
		m.detections.Go(func() { m.dispatch(ctx, connection) })
	}
}

// dispatch hands a connection to the listener of its protocol. It closes the connection if the protocol can't be
// detected, or if the context ends during the detection.
func (m *Mux) dispatch(ctx context.Context, connection net.Conn) {
	stop := context.AfterFunc(ctx, func() { _ = connection.Close() })
	expiring := &expiringConnection{Conn: connection}
	detected, to, err := m.detectProtocol(ctx, expiring)
	if !stop() || err != nil {
		_ = expiring.Close()
		if err != nil && ctx.Err() == nil && !errors.Is(err, io.EOF) {
			host, _, _ := net.SplitHostPort(connection.RemoteAddr().String())
			m.warnings.Warn(m.problems.Logger(), "a client was refused", host, err)
			m.noteHandshake(err)
		}
		return
	}
	to.deliver(detected)
}

var errPlaintext = errors.New("the client does not speak TLS, which this server requires")

const httpsAdvice = "this port requires TLS, but the request was plain HTTP: use https://, with the CA certificate " +
	"and, for mutual TLS, a client certificate (see docs/program/connect.md)"

// detectProtocol performs the TLS handshake, if any, and finds out the protocol of a connection. It returns the
// connection to serve, and the protocol's listener.
func (m *Mux) detectProtocol(ctx context.Context, expiring *expiringConnection) (net.Conn, *muxListener, error) {
	var connection net.Conn = expiring
	if err := connection.SetDeadline(time.Now().Add(detectTimeout)); err != nil {
		return nil, nil, err
	}
	if m.tls != nil {
		secured := tls.Server(&queuedConnection{Conn: connection}, m.tls)
		err := secured.HandshakeContext(ctx)
		m.certificates.Handshake(connection.RemoteAddr(), secured.ConnectionState().PeerCertificates, err)
		if err != nil {
			if _, plaintext := errors.AsType[tls.RecordHeaderError](err); plaintext {
				plainhttp.Reject(err, httpsAdvice)
				return nil, nil, errPlaintext
			}
			if secured.ConnectionState().Version == tls.VersionTLS13 && !errors.Is(err, os.ErrDeadlineExceeded) {
				awaitHangUp(connection)
			}
			return nil, nil, err
		}
		// A request that was read before this point is served from a buffer, so it must have arrived before the expiry.
		expiring.expireWith(callerOf(handshakeOf(secured)))
		if expiring.hasExpired() {
			return nil, nil, errCertificateExpired
		}
		switch secured.ConnectionState().NegotiatedProtocol {
		case "h2":
			return secured, m.grpc, secured.SetDeadline(time.Time{})
		case "http/1.1", "http/1.0":
			return secured, m.http, secured.SetDeadline(time.Time{})
		}
		// The client offers no protocol, so its first bytes have to tell.
		connection = secured
	}
	first := make([]byte, len(http2Preface))
	read := 0
	for read < len(first) && bytes.HasPrefix([]byte(http2Preface), first[:read]) {
		n, err := connection.Read(first[read:])
		read += n
		if err != nil {
			return nil, nil, err
		}
	}
	to := m.http
	if string(first[:read]) == http2Preface {
		to = m.grpc
	}
	return &peekedConnection{Conn: connection, peeked: first[:read]}, to, connection.SetDeadline(time.Time{})
}

// awaitHangUp discards what a client sends after a failed handshake, until the client hangs up or [CloseTimeout] has
// passed. In TLS 1.3, a client begins to send before it learns that its certificate is refused. If the server closed the
// connection at once, the client would report a broken pipe instead of the reason. The handshake's turn has ended
// with the alert, so the wait holds up no other client.
func awaitHangUp(connection net.Conn) {
	if connection.SetReadDeadline(time.Now().Add(CloseTimeout)) == nil {
		_, _ = io.Copy(io.Discard, connection) // The connection has failed already.
	}
}

// A peekedConnection returns the bytes that detectProtocol has read, and then the rest.
type peekedConnection struct {
	net.Conn
	peeked []byte
}

// Read implements [net.Conn].
func (c *peekedConnection) Read(into []byte) (int, error) {
	if len(c.peeked) == 0 {
		return c.Conn.Read(into)
	}
	n := copy(into, c.peeked)
	c.peeked = c.peeked[n:]
	return n, nil
}

// NetConn returns the wrapped connection.
func (c *peekedConnection) NetConn() net.Conn { return c.Conn }

// A muxListener is the [net.Listener] of one protocol. It gets its connections from the [Mux].
type muxListener struct {
	address     net.Addr
	connections chan net.Conn
	closed      chan struct{}
	closing     sync.Once
}

func newMuxListener(address net.Addr) *muxListener {
	return &muxListener{address: address, connections: make(chan net.Conn), closed: make(chan struct{})}
}

// deliver waits until the connection is accepted. If the listener is closed, it closes the connection.
func (l *muxListener) deliver(connection net.Conn) {
	select {
	case l.connections <- connection:
	case <-l.closed:
		_ = connection.Close()
	}
}

// Accept implements [net.Listener].
func (l *muxListener) Accept() (net.Conn, error) {
	select {
	case connection := <-l.connections:
		return connection, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (l *muxListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}

// Addr implements [net.Listener].
func (l *muxListener) Addr() net.Addr { return l.address }

// noteHandshake tells the flight recorder of a handshake that failed because of a certificate, or because the client
// spoke plaintext. It ignores connections that merely end, as those of a load balancer's health checks do.
func (m *Mux) noteHandshake(err error) {
	// The error for a client's TLS alert has no exported type, so only its text can be examined.
	if errors.Is(err, errPlaintext) || strings.Contains(err.Error(), "certificate") {
		m.causes.Note(recording.ClientCertificate)
	}
}
