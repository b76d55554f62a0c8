package client

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

var direct dialer = environment.Environment{}.Dial

func unchanged(dial dialer) dialer { return dial }

// greeter returns the address of a server that sends a word to each connection.
func greeter(t *testing.T, word string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			_, _ = io.WriteString(connection, word)
			_ = connection.Close()
		}
	}()
	return listener.Addr().String()
}

// fakeProxy answers CONNECT with a text if it has the right password.
func fakeProxy(t *testing.T, text string) *url.URL {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connection, _, _ := http.NewResponseController(w).Hijack()
		defer connection.Close()
		if r.Method == http.MethodConnect && r.Header.Get("Proxy-Authorization") == "Basic dXNlcjpzZWNyZXQ=" {
			_, _ = io.WriteString(connection, text)
		}
	}))
	t.Cleanup(proxy.Close)
	return &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String(), User: url.UserPassword("user", "secret")}
}

func TestAConfiguredProxyIsNeverBypassedAndErrorsNameIt(t *testing.T) {
	t.Parallel()
	proxy := fakeProxy(t, "HTTP/1.1 403 Forbidden\r\n\r\n")
	dial, err := dialerFor(direct, proxy.String(), unchanged)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := dial(t.Context(), greeter(t, "direct")); err == nil || !strings.Contains(err.Error(), proxy.Host) || strings.Contains(err.Error(), "secret") {
		t.Error(err)
	}
	if _, err := New(&Config{Servers: []string{proxy.Host}, Proxy: "socks5://" + proxy.Host}); err == nil {
		t.Error("a kind of proxy that is not supported is accepted")
	}
}

func expectGreeting(t *testing.T, connection net.Conn, err error, want string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	if word, _ := io.ReadAll(connection); string(word) != want {
		t.Errorf("the connection is %q, want %q", word, want)
	}
}

func TestALocalServerIsDialledDirectlyUnlessAProxyIsConfigured(t *testing.T) {
	for setting, want := range map[string]string{"": "direct", "none": "direct", fakeProxy(t, "HTTP/1.1 200 OK\r\n\r\nproxied").String(): "proxied"} {
		dial, err := dialerFor(direct, setting, unchanged)
		if err != nil {
			t.Fatal(err)
		}
		connection, err := dial(t.Context(), greeter(t, "direct"))
		expectGreeting(t, connection, err, want)
	}
}

func TestAnHTTPSProxyGetsItsPasswordOnlyOverVerifiedTLS(t *testing.T) {
	var asked atomic.Bool
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Store(true) }))
	proxy.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy.StartTLS()
	defer proxy.Close()
	dial, err := dialerFor(direct, "https://user:secret@"+proxy.Listener.Addr().String(), unchanged)
	if err != nil {
		t.Fatal(err)
	}
	_, err = dial(t.Context(), "server:7400")
	if _, is := errors.AsType[*tls.CertificateVerificationError](err); !is || asked.Load() {
		t.Errorf("got %v, and the request was sent: %v; want the proxy's certificate to be refused first", err, asked.Load())
	}
}

func TestAProxyWithoutAPortHasThatOfItsScheme(t *testing.T) {
	for setting, want := range map[string]string{"http://proxy": "proxy:80", "https://proxy": "proxy:443"} {
		var got string
		dial, err := dialerFor(func(_ context.Context, address string) (net.Conn, error) {
			got = address
			return nil, net.ErrClosed
		}, setting, unchanged)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := dial(t.Context(), "server:7400"); got != want {
			t.Errorf("%s: dialled %q with %v, want %q", setting, got, err, want)
		}
	}
}

func TestAFailedTunnelIsClosedAndItsErrorSaysWhy(t *testing.T) {
	for answer, want := range map[string]string{
		"HTTP/1.1 403 Forbidden\r\n\r\n": "403 Forbidden",
		"nonsense\r\n":                   `malformed HTTP response "nonsense"`,
		"":                               "the caller has left",
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancelCause(t.Context())
		closed := make(chan error, 1)
		go func() { closed <- answerConnect(listener, answer, cancel) }()
		proxy := &url.URL{Scheme: "http", Host: listener.Addr().String()}
		if _, err := direct.dialThrough(ctx, proxy, "server:7400"); err == nil || err.Error() != want {
			t.Errorf("after %q: %v", answer, err)
		}
		if err := <-closed; err != nil {
			t.Errorf("after %q the proxy reports: %v", answer, err)
		}
		cancel(nil)
	}
}

// answerConnect answers one request, or cancels it if the answer is empty, and waits until the client closes the connection.
func answerConnect(listener net.Listener, answer string, cancel context.CancelCauseFunc) error {
	defer listener.Close()
	connection, err := listener.Accept()
	if err != nil {
		return err
	}
	defer connection.Close()
	connection.SetDeadline(time.Now().Add(10 * time.Second))
	request, err := http.ReadRequest(bufio.NewReader(connection))
	if err != nil {
		return err
	}
	if request.RequestURI != "server:7400" || request.Header.Get("Proxy-Authorization") != "" {
		return errors.New("another address, or a password that was not configured")
	}
	if io.WriteString(connection, answer); answer == "" {
		cancel(errors.New("the caller has left"))
	}
	_, err = io.Copy(io.Discard, connection)
	return err
}
