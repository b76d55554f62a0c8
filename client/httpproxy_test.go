package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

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
	t.Parallel()
	for answer, expected := range map[string]string{"HTTP/1.1 200 OK\r\n\r\nproxied": "proxied", "HTTP/1.1 403 Forbidden\r\n\r\n": "direct", "": "direct"} {
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		connection, err := dialThroughOrDirectly(ctx, fakeProxy(t, answer), greeter(t, "direct"))
		if cancel(); err != nil {
			t.Fatalf("after %q: %v", answer, err)
		}
		if word, _ := io.ReadAll(connection); string(word) != expected {
			t.Errorf("after %q the connection is %q", answer, word)
		}
		_ = connection.Close()
	}
}

func TestAConfiguredProxyIsNeverBypassedAndErrorsNameIt(t *testing.T) {
	t.Parallel()
	proxy := fakeProxy(t, "HTTP/1.1 403 Forbidden\r\n\r\n")
	dial, err := dialerFor(proxy.String())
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
