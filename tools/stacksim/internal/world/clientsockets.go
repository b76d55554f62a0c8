package world

import (
	"bytes"
	"context"
	"fmt"
	"net"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// An addressBudget tracks one client's dials and handshakes to one address, to check them against the documented rate limits.
type addressBudget struct {
	client, address   string
	dials, handshakes tokenBucket
}

// BudgetedDialer wraps the dialer of a new Go client, and fails the run if the client exceeds its connection rate limits.
func (w *World) BudgetedDialer(dial memnet.Dialer) memnet.Dialer {
	w.Result.Events["Go clients"]++
	name, byAddress := fmt.Sprint("client-", w.Result.Events["Go clients"]), map[string]*addressBudget{}
	return func(ctx context.Context, address string) (net.Conn, error) {
		if byAddress[address] == nil {
			byAddress[address] = &addressBudget{client: name, address: address}
		}
		at := byAddress[address]
		// With an unused budget, the check below can't fail, so the report must not count the invariant as evaluated.
		if at.dials.fullAt > w.Now() {
			w.Evaluate(result.DialBudget)
		}
		if !at.dials.spend(w.Now(), dialBudget) {
			w.Fail(result.DialBudget, "%s has exceeded its dials of %s: %v", name, address, dialBudget)
		}
		connection, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		s := &clientSocket{Conn: connection, world: w, at: at}
		for _, m := range w.Machines {
			if m.Address() == connection.RemoteAddr().String() {
				s.server = m.Process
			}
		}
		return s, nil
	}
}

// A clientSocket is one connection of a Go client.
type clientSocket struct {
	net.Conn
	world  *World
	at     *addressBudget
	server *Process // server is the process at the other end, or nil if that is none of the cluster's servers.

	isCounted, isClosed bool
	isEndedByServer     bool // The last data came from a server that was shutting down, or ended with a TLS alert.
}

// Read implements [net.Conn].
func (s *clientSocket) Read(into []byte) (int, error) {
	count, err := s.Conn.Read(into)
	if count > 0 {
		s.isEndedByServer = (s.server != nil && s.server.isStopping) || endsWithAlert(into[:count])
	}
	return count, err
}

// endsWithAlert reports whether some TLS 1.3 data appears to end with an alert record, which closes the connection. Records are
// encrypted, so an alert is recognized by its length: it has only two bytes of content.
func endsWithAlert(data []byte) bool {
	const header, sealedBytes = "\x17\x03\x03\x00\x13", 0x13
	return len(data) > sealedBytes && bytes.HasSuffix(data[:len(data)-sealedBytes], []byte(header))
}

// Write implements [net.Conn]. A connection counts as a handshake only from its first write, because a connection that the client
// discards unused, after a parallel dial has won, costs the server no work.
func (s *clientSocket) Write(data []byte) (int, error) {
	if w, at := s.world, s.at; !s.isCounted && !s.isClosed {
		reenter := seeded.LeaveTemporarily()
		s.isCounted = true
		w.Logf(at.client, "CONNECTS to %s at %v", at.address, s.RemoteAddr())
		if !at.handshakes.spend(w.Now(), handshakeBudget) {
			w.Fail(result.DialBudget, "%s has exceeded its handshakes with %s: %v", at.client, at.address, handshakeBudget)
		}
		reenter()
	}
	return s.Conn.Write(data)
}

// Close implements [net.Conn]. If the server or the network ended the connection, the client is allowed one extra handshake
// and its quick redials, because the documented rate limits do not count the replacement of such a connection.
func (s *clientSocket) Close() error {
	reenter, wasOpen := seeded.LeaveTemporarily(), !s.isClosed
	s.isClosed = true
	if wasOpen && s.isCounted && (s.isEndedByServer || memnet.IsEnded(s.Conn)) {
		s.at.handshakes.grant()
		s.at.dials.free = quickRedials // Unused redials don't add up, or they would hide a later storm of dials.
	}
	reenter()
	return s.Conn.Close()
}
