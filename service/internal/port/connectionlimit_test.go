package port

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
)

func TestClientsLeaveOpenFilesToTheLog(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	m := New(&Config{
		Listener: listener, Problems: problems.New(slog.New(slog.DiscardHandler)),
	})
	m.limit = newConnectionLimit(4, 0) // two for clients
	server := &http.Server{Handler: http.NotFoundHandler()}
	served := make(chan error, 2)
	go func() { served <- server.Serve(m.http) }()
	go func() { m.Run(ctx); served <- nil }()
	defer func() {
		cancel()
		_ = server.Close()
		<-served
		<-served
	}()
	// asks returns a connection if it is served.
	asks := func() net.Conn {
		connection, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(connection, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		if n, _ := connection.Read(make([]byte, 1)); n == 1 {
			return connection
		}
		_ = connection.Close()
		return nil
	}
	first, second := asks(), asks()
	if first == nil || second == nil {
		t.Fatal("a client was refused below the limit")
	}
	defer second.Close()
	if asks() != nil {
		t.Error("a third client was served")
	}
	_ = first.Close()
	for t.Context().Err() == nil { // the server notices it a little later
		if third := asks(); third != nil {
			_ = third.Close()
			return
		}
	}
}

func TestHalfOfTheOpenFilesButAtMost256AreReserved(t *testing.T) {
	for files, want := range map[uint64]int64{0: 1<<30 - 256, 4: 2, 512: 256, 1024: 768, math.MaxUint64: 1<<30 - 256} {
		if most := newConnectionLimit(files, 0).openMax; most != want {
			t.Errorf("%d files allow %d connections, want %d", files, most, want)
		}
	}
}

func TestAConnectionCountsTowardsTheLimitUntilItIsFirstClosed(t *testing.T) {
	admit := func(limit *connectionLimit, want error) net.Conn {
		t.Helper()
		accepted, client := net.Pipe()
		admitted, err := limit.admit(accepted)
		if closed := client.SetDeadline(time.Time{}) != nil; !errors.Is(err, want) || closed != (want != nil) {
			t.Fatalf("got %v, want %v; closed: %v", err, want, closed)
		}
		return admitted
	}
	admit(newConnectionLimit(0, 0), nil)
	two := newConnectionLimit(4, 0)
	first := admit(two, nil)
	admit(two, nil)
	admit(two, errTooManyConnections)
	first.Close()
	first.Close()
	admit(two, nil)
	admit(two, errTooManyConnections)
}
