package plainhttp

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// send writes to a TLS port that rejects plain HTTP, and returns the client's end of the connection.
func send(t *testing.T, text string) net.Conn {
	t.Helper()
	accepted, client := net.Pipe()
	t.Cleanup(func() { client.Close() })
	go func() {
		defer accepted.Close()
		Reject(tls.Server(accepted, &tls.Config{}).Handshake(), `use "https"`)
	}()
	if _, err := io.WriteString(client, text); err != nil {
		t.Fatal(err)
	}
	return client
}

func readResponse(t *testing.T, client net.Conn) string {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(client), nil)
	if err != nil {
		t.Fatalf("got %v, want a response", err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatalf("got %v, want the whole body", err)
	}
	return response.Status + " " + string(body)
}

func TestEachMethodGetsStatus400WithTheReason(t *testing.T) {
	const want = `400 Bad Request {"error":{"code":"InvalidArgument","reason":"BAD_REQUEST","message":"use \"https\""}}` + "\n"
	for method := range strings.FieldsSeq("GET HEAD POST PUT DELETE PATCH OPTIONS") {
		virtualtime.Test(t, func(t *testing.T) {
			if got := readResponse(t, send(t, method+" /v1/keys/a HTTP/1.1\r\n\r\n")); got != want {
				t.Errorf("%s: got %s, want %s", method, got, want)
			}
		})
	}
}

func TestOtherProtocolsAreDisconnectedAtOnceWithoutAResponse(t *testing.T) {
	for _, first := range []string{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "SSH-2.0-x\r\n", "PROXY TCP4"} {
		virtualtime.Test(t, func(t *testing.T) {
			begun := time.Now()
			if got, err := io.ReadAll(send(t, first)); len(got) > 0 || err != nil || time.Since(begun) > 0 {
				t.Errorf("%q: got %q and %v after %v, want nothing at once", first, got, err, time.Since(begun))
			}
		})
	}
}

func TestAClientCanFinishSendingALongBody(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		client := send(t, "PUT /v1/keys/a HTTP/1.1\r\n\r\n")
		readResponse(t, client)
		if _, err := client.Write(make([]byte, 1<<20)); err != nil {
			t.Errorf("got %v, want the body to be read", err)
		}
	})
}

func TestAClientThatStaysIsDisconnectedAfterASecond(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		begun := time.Now()
		if _, err := io.ReadAll(send(t, "GET / HTTP/1.1\r\n")); err != nil || time.Since(begun) != time.Second {
			t.Errorf("got %v after %v, want the end of the connection after 1s", err, time.Since(begun))
		}
	})
}

// After the first record, package tls has sent an alert and does not hand over the connection.
func TestAnErrorWithoutAConnectionIsLeftAlone(t *testing.T) {
	defer func() {
		if got := recover(); got != nil {
			t.Errorf("got the panic %v, want none", got)
		}
	}()
	Reject(tls.RecordHeaderError{RecordHeader: [5]byte([]byte("GET /"))}, "")
}
