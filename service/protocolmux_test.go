package service

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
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
	m := newProtocolMux(&lateListener{newMuxListener(client.LocalAddr()), accepted, cancel}, nil, slog.New(slog.DiscardHandler))
	m.run(ctx)
	if open := m.limit.open.Load(); open != 0 {
		t.Fatalf("%d connections are open", open)
	}
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}
