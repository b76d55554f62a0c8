package port

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/plainhttp"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/ratelog"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/failures"
)

// http2Preface is how connections of HTTP/2, and so of gRPC, begin. No HTTP/1 request begins like that.
const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// detectTimeout is how long a client may take until its protocol is known. With TLS, it also limits the wait for
// the handshake's turn, and begins anew with that turn.
const detectTimeout = 10 * time.Second

// A Mux accepts connections and hands each to the listener of its protocol: gRPC or HTTP/1. With TLS, a client
// that offers HTTP/1 gets it, as curl does; gRPC clients offer HTTP/2 only. In plaintext the first bytes tell.
type Mux struct {
	listener     net.Listener
	tls          *tls.Config // nil: plaintext
	expires      bool        // connections end with their certificates
	problems     *problems.List
	warnings     ratelog.Logger
	causes       failures.Causes
	certificates *failures.Certificates
	limit        *connectionLimit
	grpc, http   *muxListener
	detections   sync.WaitGroup
}

// A Config has all that a [Mux] uses.
type Config struct {
	Listener     net.Listener
	TLS          *tls.Config // nil: plaintext
	Expires      bool        // connections end with their certificates
	Problems     *problems.List
	Causes       failures.Causes
	Certificates *failures.Certificates
}

// New returns a mux, which accepts connections once it runs.
func New(c *Config) *Mux {
	listener, settings := c.Listener, c.TLS
	if settings != nil {
		settings = newHandshakeTurns().limit(withProtocols(settings))
	}
	return &Mux{
		listener: listener, tls: settings, expires: c.Expires, problems: c.Problems, causes: c.Causes,
		certificates: c.Certificates, limit: newConnectionLimit(openFilesMax()),
		grpc: newMuxListener(listener.Addr()), http: newMuxListener(listener.Addr()),
	}
}

// Address returns the address on which the mux listens.
func (m *Mux) Address() net.Addr { return m.listener.Addr() }

// GRPC returns the listener that gets the connections of gRPC.
func (m *Mux) GRPC() net.Listener { return m.grpc }

// HTTP returns the listener that gets the connections of HTTP/1.
func (m *Mux) HTTP() net.Listener { return m.http }

// OpenConnections returns how many connections count towards their limit.
func (m *Mux) OpenConnections() int64 { return m.limit.open.Load() }

// withProtocols adds the supported protocols to TLS settings, and to those that they return for single clients.
func withProtocols(settings *tls.Config) *tls.Config {
	settings = settings.Clone()
	settings.NextProtos = []string{"http/1.1", "h2"} // in order of preference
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

// Run accepts connections until the context ends.
func (m *Mux) Run(ctx context.Context) {
	defer m.detections.Wait()
	defer context.AfterFunc(ctx, func() { _ = m.listener.Close() })()
	for {
		connection, err := m.listener.Accept()
		if err == nil {
			connection, err = m.limit.admit(connection)
		}
		if err != nil && ctx.Err() != nil || errors.Is(err, net.ErrClosed) { // dispatch closes one that arrives too late
			return
		}
		if err != nil { // it may be temporary, such as too many open files
			m.problems.Set(problems.NoClientAccepted, "", "", err)
			if errors.Is(err, errTooManyConnections) { // the next client should learn that at once, too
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

// dispatch hands a connection to the listener of its protocol.
func (m *Mux) dispatch(ctx context.Context, connection net.Conn) {
	stop := context.AfterFunc(ctx, func() { _ = connection.Close() })
	expiring := &expiringConnection{Conn: connection}
	detected, to, err := m.detectProtocol(ctx, expiring)
	if !stop() || err != nil {
		_ = connection.Close()
		if err != nil && ctx.Err() == nil && !errors.Is(err, io.EOF) {
			host, _, _ := net.SplitHostPort(connection.RemoteAddr().String())
			m.warnings.Warn(m.problems.Logger(), "a client was refused", host, err)
			m.noteHandshake(err)
		}
		return
	}
	if m.expires {
		expiring.expireWith(callerOf(handshakeOf(detected)))
	}
	to.deliver(detected)
}

var errPlaintext = errors.New("the client does not speak TLS, which this server requires")

const httpsAdvice = "this port requires TLS, but the request was plain HTTP: use https://, with the CA certificate " +
	"and, for mutual TLS, a client certificate (see docs/program/connect.md)"

// detectProtocol finds out the protocol of a connection. It returns the connection to serve, and the protocol's listener.
func (m *Mux) detectProtocol(ctx context.Context, connection net.Conn) (net.Conn, *muxListener, error) {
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
				err = errPlaintext
			}
			return nil, nil, err
		}
		switch secured.ConnectionState().NegotiatedProtocol {
		case "h2":
			return secured, m.grpc, secured.SetDeadline(time.Time{})
		case "http/1.1":
			return secured, m.http, secured.SetDeadline(time.Time{})
		}
		connection = secured // the client offers no protocols: look at its first bytes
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

// NetConn returns the connection below.
func (c *peekedConnection) NetConn() net.Conn { return c.Conn }

// A muxListener accepts the connections of one protocol.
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

// noteHandshake leaves out connections that merely end, as those of a load balancer's checks do.
func (m *Mux) noteHandshake(err error) {
	if errors.Is(err, errPlaintext) || strings.Contains(err.Error(), "certificate") { // A client's alert has no type.
		m.causes.Note(recording.ClientCertificate)
	}
}
