package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

var direct dialer = environment.Environment{}.Dial

func unchanged(dial dialer) dialer { return dial }

func dialThroughOrDirectly(ctx context.Context, proxy *url.URL, address string) (net.Conn, error) {
	tunnel := func(ctx context.Context, address string) (net.Conn, error) {
		return direct.dialThrough(ctx, proxy, address)
	}
	return dialers{direct, tunnel}.dialThroughOrDirectly(ctx, proxy, address)
}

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

// fakeProxy answers CONNECT with a text if it has the right password. With an empty text it never answers.
func fakeProxy(t *testing.T, text string) *url.URL {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connection, _, _ := http.NewResponseController(w).Hijack()
		defer connection.Close()
		if text == "" {
			_, _ = io.Copy(io.Discard, connection)
		} else if r.Method == http.MethodConnect && r.Header.Get("Proxy-Authorization") == "Basic dXNlcjpzZWNyZXQ=" {
			_, _ = io.WriteString(connection, text)
		}
	}))
	t.Cleanup(proxy.Close)
	return &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String(), User: url.UserPassword("user", "secret")}
}

func TestTheEnvironmentsProxyIsUsedIfItConnects(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for answer, expected := range map[string]string{"HTTP/1.1 200 OK\r\n\r\nproxied": "proxied", "HTTP/1.1 403 Forbidden\r\n\r\n": "direct", "": "direct"} {
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		connection, err := dialThroughOrDirectly(ctx, fakeProxy(t, answer), greeter(t, "direct"))
		if cancel(); err != nil {
			t.Fatalf("after %q: %v", answer, err)
		}
		expectGreeting(t, connection, nil, expected)
	}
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

// A nearDeadlineContext has a near deadline when it is first asked, and none later, so that a slow machine can't miss it.
type nearDeadlineContext struct {
	context.Context
	asked bool
}

func (c *nearDeadlineContext) Deadline() (time.Time, bool) {
	first := !c.asked
	c.asked = true
	return time.Now().Add(4 * time.Millisecond), first
}

func TestASilentProxyLeavesTimeForADirectConnection(t *testing.T) {
	connection, err := dialThroughOrDirectly(t.Context(), fakeProxy(t, "HTTP/1.1 200 OK\r\n\r\nproxied"), greeter(t, "direct"))
	expectGreeting(t, connection, err, "proxied")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	connection, err = dialThroughOrDirectly(&nearDeadlineContext{Context: ctx}, fakeProxy(t, ""), greeter(t, "direct"))
	expectGreeting(t, connection, err, "direct")
}

func TestAnErrorNamesBothTheDirectAttemptAndTheProxy(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	proxy, address := fakeProxy(t, ""), greeter(t, "direct")
	_, err := dialThroughOrDirectly(ctx, proxy, address)
	if err == nil || !strings.Contains(err.Error(), address) || !strings.Contains(err.Error(), "; and by HTTPS_PROXY, the proxy "+proxy.Host+" can't be reached: ") {
		t.Errorf("got %v", err)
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
		if _, err := direct.dialThrough(ctx, proxy, "server:7400"); err == nil || err.Error() != "the proxy "+proxy.Host+" does not connect to server:7400: "+want {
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
