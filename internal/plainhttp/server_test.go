package plainhttp_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/plainhttp"
)

const client, address, request = "192.0.2.2", "192.0.2.1:80", "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

// withServer runs a test with a server. Its function send opens a connection that stays open, and sends a text.
func withServer(t *testing.T, test func(t *testing.T, send func(text string) net.Conn)) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) {
		network := memnet.New()
		server, listener := plainhttp.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})), network.Listen(address)
		go func() { _ = server.Serve(listener) }()
		defer time.Sleep(time.Second) // The server lingers after an error.
		defer server.Close()
		test(t, func(text string) net.Conn {
			connection, err := network.Dialer(client)(t.Context(), address)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = connection.Close() })
			go func() { _, _ = io.WriteString(connection, text) }()
			return connection
		})
	})
}

func statusLine(connection net.Conn) string {
	line, _ := bufio.NewReader(connection).ReadString('\r')
	_, status, _ := strings.Cut(strings.TrimSpace(line), " ")
	return status
}

func TestAHealthCheckThatNeverClosesItsConnectionsIsServedForAnHour(t *testing.T) {
	withServer(t, func(t *testing.T, send func(string) net.Conn) {
		for probe := range 7200 {
			if got := statusLine(send(request)); got != "200 OK" {
				t.Fatalf("probe %d: got %q, want 200 OK", probe, got)
			}
			time.Sleep(500 * time.Millisecond)
		}
	})
}

func TestSilentConnectionsAreLimitedTo128AndToTenSecondsAndKeepNoProbeOut(t *testing.T) {
	withServer(t, func(t *testing.T, send func(string) net.Conn) {
		var open atomic.Int32
		for range 500 {
			connection := send("")
			open.Add(1)
			go func() {
				_, _ = io.Copy(io.Discard, connection)
				open.Add(-1)
			}()
			synctest.Wait()
		}
		for _, want := range []string{"128 200 OK", "0 200 OK"} {
			time.Sleep(6 * time.Second)
			if got := fmt.Sprint(open.Load(), " ", statusLine(send(strings.Replace(request, "1.1", "1.0", 1)))); got != want {
				t.Errorf("silent connections, and the response to a probe: got %q, want %q", got, want)
			}
			synctest.Wait()
		}
	})
}

func TestAConnectionStaysOpenForTwoMinutesBetweenRequests(t *testing.T) {
	withServer(t, func(t *testing.T, send func(string) net.Conn) {
		begun := time.Now()
		if _, err := io.ReadAll(send(request)); time.Since(begun).Round(time.Second) != 2*time.Minute {
			t.Errorf("it ended after %v with %v, want 2m", time.Since(begun), err)
		}
	})
}

func TestHeadersAreLimitedTo64KiB(t *testing.T) {
	withServer(t, func(t *testing.T, send func(string) net.Conn) {
		for length, want := range map[int]string{60 << 10: "200", 80 << 10: "431"} {
			if got := statusLine(send("GET / HTTP/1.1\r\nHost: a\r\nA: " + strings.Repeat("x", length) + "\r\n\r\n")); !strings.HasPrefix(got, want) {
				t.Errorf("%d bytes: got %q, want %s", length, got, want)
			}
		}
	})
}
