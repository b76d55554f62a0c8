package port

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

// A lateListener accepts a connection just as the service is closed.
type lateListener struct {
	net.Listener
	connection net.Conn
	stop       func()
}

func (l *lateListener) Accept() (net.Conn, error) {
	connection := l.connection
	if connection == nil {
		return nil, net.ErrClosed
	}
	l.connection = nil
	l.stop()
	return connection, nil
}

func TestAConnectionThatArrivesDuringCloseIsClosed(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	accepted, client := net.Pipe()
	defer client.Close()
	m := New(&Config{
		Listener: &lateListener{newMuxListener(client.LocalAddr()), accepted, cancel}, Problems: problems.New(slog.New(slog.DiscardHandler)),
	})
	m.Run(ctx)
	if open := m.limit.open.Load(); open != 0 {
		t.Fatalf("%d connections are open", open)
	}
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}

// A runningMux is a Mux in virtual time, and the listener that it accepts from.
type runningMux struct {
	*muxListener
	mux      *Mux
	failures chan error // for Accept to return
	closeErr error      // what Accept returns after Close
	log      bytes.Buffer
	stop     context.CancelFunc
	ended    atomic.Bool
}

func startMux(t *testing.T, settings *tls.Config) *runningMux {
	m := &runningMux{
		muxListener: newMuxListener(&net.TCPAddr{}), failures: make(chan error), closeErr: errors.New("use of a closed listener"),
	}
	m.mux = New(&Config{Listener: m, TLS: settings, Problems: problems.New(slog.New(slog.NewTextHandler(&m.log, nil)))})
	ctx, stop := context.WithCancel(t.Context())
	m.stop = stop
	go func() { m.mux.Run(ctx); m.ended.Store(true) }()
	t.Cleanup(func() { m.mux.grpc.Close(); m.mux.http.Close() })
	return m
}

func (m *runningMux) Accept() (net.Conn, error) {
	select {
	case connection := <-m.connections:
		return connection, nil
	case err := <-m.failures:
		return nil, err
	case <-m.closed:
		return nil, m.closeErr
	}
}

// A remoteConnection comes from a host, and may refuse deadlines.
type remoteConnection struct {
	net.Conn
	deadlineErr error
}

func (remoteConnection) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
}

func (c remoteConnection) SetDeadline(at time.Time) error {
	return errors.Join(c.deadlineErr, c.Conn.SetDeadline(at))
}

func (m *runningMux) connect(deadlineErr error) net.Conn {
	accepted, client := net.Pipe()
	m.deliver(remoteConnection{accepted, deadlineErr})
	return client
}

// served returns the connection that waits to be served, and its protocol.
func (m *runningMux) served() (net.Conn, string) {
	synctest.Wait()
	select {
	case connection := <-m.mux.grpc.connections:
		return connection, "gRPC"
	case connection := <-m.mux.http.connections:
		return connection, "HTTP"
	default:
		return nil, "none"
	}
}

// pipeIsClosed reports whether one of the ends of a pipe is closed once all goroutines wait.
func pipeIsClosed(end net.Conn) bool {
	synctest.Wait()
	return end.SetDeadline(time.Time{}) != nil
}

func TestAPortWithTLSClosesALivenessProbeAtOnceAndWithoutAWarning(t *testing.T) {
	settings := samples.SelfSignedTLS(t)
	virtualtime.Test(t, func(t *testing.T) {
		m := startMux(t, settings)
		probe := m.connect(nil)
		io.WriteString(probe, protocol.LivenessProbe)
		if isClosed := pipeIsClosed(probe); !isClosed || m.log.Len() > 0 {
			t.Errorf("got closed=%t and the log %q, want a closed connection and an empty log", isClosed, &m.log)
		}
	})
}

func TestAConnectionReachesTheServerOfItsProtocolWithAllItsBytes(t *testing.T) {
	plain := samples.SelfSignedTLS(t)
	chosen, declined := &tls.Config{}, plain.Clone()
	chosen.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return plain, nil }
	declined.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, nil }
	for name, c := range map[string]struct {
		settings    *tls.Config
		offered     []string
		first, want string
	}{
		"plaintext gRPC":            {nil, nil, http2Preface, "gRPC"},
		"plaintext HTTP":            {nil, nil, "PUT", "HTTP"},
		"TLS with HTTP/2":           {plain, []string{"h2"}, "", "gRPC"},
		"TLS with both":             {plain, []string{"h2", "http/1.1"}, "", "HTTP"},
		"TLS with HTTP/1.0":         {plain, []string{"http/1.0"}, "", "HTTP"},
		"TLS without an offer":      {plain, nil, http2Preface, "gRPC"},
		"settings for this client":  {chosen, []string{"h2"}, "", "gRPC"},
		"no settings for it itself": {declined, []string{"h2"}, "", "gRPC"},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			m := startMux(t, c.settings)
			pipe := m.connect(nil)
			defer pipe.Close()
			client := pipe
			if c.settings != nil {
				client = tls.Client(pipe, &tls.Config{InsecureSkipVerify: true, NextProtos: c.offered, CurvePreferences: []tls.CurveID{tls.X25519}})
			}
			io.WriteString(client, c.first)
			served, got := m.served()
			if got != c.want {
				t.Fatalf("%s: it is served as %s; the log: %s", name, got, &m.log)
			}
			m.stop() // neither this nor the timeout concerns the connection any longer
			time.Sleep(2 * detectTimeout)
			go func() { io.WriteString(client, "rest"); client.Close() }()
			if read, err := io.ReadAll(io.LimitReader(served, 100)); string(read) != c.first+"rest" || err != nil {
				t.Errorf("%s: read %q, %v", name, read, err)
			}
		})
	}
	if plain.NextProtos != nil {
		t.Errorf("the caller's settings got the protocols %q", plain.NextProtos)
	}
}

func TestAClientWhoseProtocolStaysUnknownIsDisconnectedAndLogged(t *testing.T) {
	for _, c := range []struct {
		settings    *tls.Config
		deadlineErr error
		client      func(net.Conn)
		logged      string
	}{
		{nil, nil, func(net.Conn) { time.Sleep(detectTimeout) }, "i/o timeout"},
		{nil, errors.New("no deadlines"), func(net.Conn) {}, "no deadlines"},
		{samples.SelfSignedTLS(t), nil, func(c net.Conn) { io.WriteString(c, http2Preface) }, "does not speak TLS"},
		{samples.SelfSignedTLS(t), nil, func(c net.Conn) { io.WriteString(c, "GET /"); io.ReadAll(c) }, "does not speak TLS"},
		{nil, nil, func(c net.Conn) { io.WriteString(c, "P"); c.Close() }, ""}, // as a probe of the port does
	} {
		virtualtime.Test(t, func(t *testing.T) {
			m := startMux(t, c.settings)
			client := m.connect(c.deadlineErr)
			c.client(client)
			closed, log := pipeIsClosed(client), m.log.String()
			if !closed || m.mux.limit.open.Load() != 0 || !strings.Contains(log, c.logged) ||
				strings.Contains(log, `msg="a client was refused" from=192.0.2.1`) != (c.logged != "") {
				t.Errorf("closed: %v, %d open, and the log is %q, want %q", closed, m.mux.limit.open.Load(), log, c.logged)
			}
		})
	}
}

func TestPlainHTTPOnATLSPortIsToldToUseHTTPS(t *testing.T) {
	settings := samples.SelfSignedTLS(t)
	virtualtime.Test(t, func(t *testing.T) {
		client := startMux(t, settings).connect(nil)
		io.WriteString(client, "GET /v1/keys/hello HTTP/1.1\r\n\r\n")
		got, _ := io.ReadAll(client)
		if !bytes.HasPrefix(got, []byte("HTTP/1.1 400 ")) || !bytes.Contains(got, []byte("use https://")) {
			t.Errorf("got %q, want status 400 and the advice to use https://", got)
		}
	})
}

func TestTheMuxContinuesAfterAClientCouldNotBeAccepted(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m := startMux(t, nil)
		m.mux.limit.openMax = 1
		m.failures <- errors.New("too many open files")
		first, second := m.connect(nil), m.connect(nil)
		io.WriteString(first, "GET")
		if _, got := m.served(); got != "HTTP" || !pipeIsClosed(second) {
			t.Errorf("the first is served as %s; the second is closed: %v", got, pipeIsClosed(second))
		}
		if log := m.log.String(); strings.Count(log, "client connections can't be accepted") != 2 ||
			!strings.Contains(log, "too many open files") || !strings.Contains(log, "ulimit -n") {
			t.Errorf("the log is %s", log)
		}
		m.closeErr = net.ErrClosed
		m.Close()
		if time.Sleep(time.Second); !m.ended.Load() {
			t.Error("the mux continues with a closed listener")
		}
	})
}

func TestTheMuxEndsQuietlyOnceItHasClosedAllConnectionsThatWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m := startMux(t, nil)
		silent, detected := m.connect(nil), m.connect(nil)
		io.WriteString(detected, "GET")
		synctest.Wait()
		m.stop()
		if !pipeIsClosed(silent) || pipeIsClosed(detected) || m.ended.Load() {
			t.Errorf("closed: %v and %v; ended: %v", pipeIsClosed(silent), pipeIsClosed(detected), m.ended.Load())
		}
		m.mux.http.Close()
		if !pipeIsClosed(detected) || !m.ended.Load() || m.log.Len() > 0 {
			t.Errorf("closed: %v; ended: %v; the log: %s", pipeIsClosed(detected), m.ended.Load(), &m.log)
		}
	})
}

// A justDetectedConnection calls a function when its deadline is lifted.
type justDetectedConnection struct {
	net.Conn
	detected func()
}

func (c justDetectedConnection) SetDeadline(at time.Time) error {
	if at.IsZero() {
		c.detected()
	}
	return nil
}

func TestAConnectionThatIsDetectedAsTheMuxStopsIsNotServed(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m := startMux(t, nil)
		accepted, client := net.Pipe()
		m.deliver(justDetectedConnection{accepted, m.stop})
		io.WriteString(client, "GET")
		if _, got := m.served(); got != "none" || !pipeIsClosed(client) || m.log.Len() > 0 {
			t.Errorf("it is served as %s; closed: %v; the log: %s", got, pipeIsClosed(client), &m.log)
		}
	})
}

func TestAHandshakeThatMerelyEndsIsNoRefusal(t *testing.T) {
	for err, want := range map[error]recording.Kind{
		io.ErrUnexpectedEOF:    "",
		os.ErrDeadlineExceeded: "",
		errPlaintext:           recording.ClientCertificate,
		x509.CertificateInvalidError{Reason: x509.Expired}: recording.ClientCertificate,
	} {
		var got recording.Kind
		(&Mux{causes: func(why recording.Kind) { got = why }}).noteHandshake(err)
		if got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}

func TestAClientWhoseCertificateIsRefusedCanSendItsRequestBeforeItReadsTheReason(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		client := refusedClient(t)
		time.Sleep(CloseTimeout / 2)
		_, writeErr := client.Write(make([]byte, 1<<20))
		_, readErr := client.Read(make([]byte, 1))
		if writeErr != nil || !strings.Contains(fmt.Sprint(readErr), "certificate required") {
			t.Errorf("got %v from the write and %v from the read, want nil and the missing certificate", writeErr, readErr)
		}
	})
}

func TestARefusedClientThatKeepsSendingIsDisconnectedWithinSeconds(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		client, begun := refusedClient(t), time.Now()
		for err := error(nil); err == nil && time.Since(begun) < time.Hour; time.Sleep(100 * time.Millisecond) {
			_, err = client.Write([]byte("more"))
		}
		if got := time.Since(begun); got > 2*time.Second {
			t.Errorf("got a connection that lasts %v, want at most 2s", got)
		}
	})
}

// refusedClient returns a client without a certificate, after its part of the handshake with a port that demands one.
func refusedClient(t *testing.T) *tls.Conn {
	t.Helper()
	settings := samples.SelfSignedTLS(t)
	settings.ClientAuth = tls.RequireAnyClientCert
	network := memnet.New()
	m := New(&Config{Listener: network.Listen("server:1"), TLS: settings, Problems: problems.New(slog.New(slog.DiscardHandler))})
	go m.Run(t.Context())
	plain, err := network.Dialer("client")(t.Context(), "server:1")
	expect.Success(t, err)
	t.Cleanup(func() { _ = plain.Close() })
	client := tls.Client(plain, &tls.Config{InsecureSkipVerify: true})
	expect.Success(t, client.HandshakeContext(t.Context()))
	return client
}
