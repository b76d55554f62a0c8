package port

import (
	"bufio"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func TestAGRPCStreamOverHTTP1IsRefusedAtOnceWithItsCause(t *testing.T) {
	for name, c := range map[string]struct {
		path, body string
		isRefused  bool
	}{
		"a stream that stays open":  {"/driftless.v1.KV/Watch", "", true},
		"a request of the HTTP API": {"/v1/apply", "0\r\n\r\n", false},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			m := startMux(t, nil)
			server := NewHTTPServer(http.NotFoundHandler(), slog.New(slog.DiscardHandler))
			go server.Serve(m.mux.HTTP())
			defer time.Sleep(time.Second) // Package http lingers for half a second after a request that it has not read to its end.
			defer server.Close()
			proxy := m.connect(nil)
			defer proxy.Close()
			proxy.SetDeadline(time.Now().Add(time.Second))
			fmt.Fprintf(proxy, "POST %s HTTP/1.1\r\nHost: a\r\nContent-Type: application/grpc\r\nTransfer-Encoding: chunked\r\n\r\n%s", c.path, c.body)
			response, err := http.ReadResponse(bufio.NewReader(proxy), nil)
			if err != nil {
				t.Fatalf("%s: got %v, want a response", name, err)
			}
			defer response.Body.Close()
			got := response.Header
			if isRefused := got.Get("Grpc-Status") == "12" && strings.Contains(got.Get("Grpc-Message"), "ALPN"); isRefused != c.isRefused {
				t.Errorf("%s: got %s with %v, want a refusal: %t", name, response.Status, got, c.isRefused)
			}
		})
	}
}
