package port

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/peer"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// requestOverGRPC returns the context of a request whose client answers each ping.
func requestOverGRPC(ctx context.Context, client, accepted net.Conn) context.Context {
	paced := newPacedConnection(accepted, nil)
	go func() { _, _ = io.Copy(client, client) }()
	go func() { _, _ = io.Copy(io.Discard, paced) }()
	return peer.NewContext(ctx, &peer.Peer{LocalAddr: paced.LocalAddr()})
}

func requestOverHTTP(ctx context.Context, _, accepted net.Conn) context.Context {
	return withSocket(ctx, &expiringConnection{Conn: accepted})
}

// The manual says that a waiter is passed over after two to four seconds (docs/program/locks.md).
func TestACallerIsSilentAfterTwoToFourSecondsAndIsBackWithItsNetwork(t *testing.T) {
	for name, row := range map[string]struct {
		request   func(ctx context.Context, client, accepted net.Conn) context.Context
		tolerated time.Duration
	}{"gRPC": {requestOverGRPC, 2 * time.Second}, "HTTP": {requestOverHTTP, 2900 * time.Millisecond}} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				network := memnet.New()
				listener := network.Listen("server:1")
				client, _ := network.Dialer("client")(t.Context(), "server:1")
				accepted, _ := listener.Accept()
				defer func() { _ = errors.Join(client.Close(), accepted.Close(), listener.Close()) }()
				request, stop := WatchCaller(row.request(t.Context(), client, accepted))
				defer stop()
				var isSilent, wasSilent atomic.Bool
				go func() {
					for t.Context().Err() == nil {
						now, changed := Silence(request)
						isSilent.Store(now)
						wasSilent.CompareAndSwap(false, now)
						select {
						case <-changed:
						case <-t.Context().Done():
						}
					}
				}()
				virtualtime.Limit{
					Tolerated: row.tolerated, Deadline: 4*time.Second - time.Millisecond,
					Prepare: func() {
						time.Sleep(time.Second + 300*time.Millisecond)
						wasSilent.Store(isSilent.Load())
					},
					Fault: func() func() { network.Cut("client", "server"); return network.Heal },
					Intact: func() error {
						if wasSilent.Load() {
							return errors.New("got a silent caller, want a living one")
						}
						return nil
					},
				}.Check(t)
			})
		})
	}
}
