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

// dialled is what a client has done at one address.
type dialled struct {
	client, address   string
	dials, handshakes allowance
}

// BudgetedDialer returns the dialer of a new Go client, which checks the client's connections against their budget.
func (w *World) BudgetedDialer(dial memnet.Dialer) memnet.Dialer {
	w.Result.Events["Go clients"]++
	name, byAddress := fmt.Sprint("client-", w.Result.Events["Go clients"]), map[string]*dialled{}
	return func(ctx context.Context, address string) (net.Conn, error) {
		if byAddress[address] == nil {
			byAddress[address] = &dialled{client: name, address: address}
		}
		at := byAddress[address]
		if at.dials.fullAt > w.Now() { // A dial that finds the whole budget unspent can't exceed it.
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
	at     *dialled
	server *Process // nil for a balancer of streams, or a server of another cluster

	isCounted, isClosed bool
	isDismissed         bool // Its server was stopping when it last answered, or has answered with a TLS alert.
}

// Read implements [net.Conn].
func (s *clientSocket) Read(into []byte) (int, error) {
	count, err := s.Conn.Read(into)
	if count > 0 {
		s.isDismissed = (s.server != nil && s.server.isStopping) || endsWithAlert(into[:count])
	}
	return count, err
}

// endsWithAlert reports whether the last record of some TLS 1.3 data is an alert, which ends the connection. The record is
// encrypted, but no other record has only two bytes of content.
func endsWithAlert(data []byte) bool {
	const header, sealedBytes = "\x17\x03\x03\x00\x13", 0x13
	return len(data) > sealedBytes && bytes.HasSuffix(data[:len(data)-sealedBytes], []byte(header))
}

// Write implements [net.Conn]. It counts a connection with its first write, since a dial that has lost a race costs the
// server no work.
func (s *clientSocket) Write(data []byte) (int, error) {
	if w, at := s.world, s.at; !s.isCounted && !s.isClosed {
		back := seeded.Outside()
		s.isCounted = true
		w.Logf(at.client, "CONNECTS to %s at %v", at.address, s.RemoteAddr())
		if !at.handshakes.spend(w.Now(), handshakeBudget) {
			w.Fail(result.DialBudget, "%s has exceeded its handshakes with %s: %v", at.client, at.address, handshakeBudget)
		}
		back()
	}
	return s.Conn.Write(data)
}

// Close implements [net.Conn]. A connection that the server or the network has ended may be replaced for free.
func (s *clientSocket) Close() error {
	back, wasOpen := seeded.Outside(), !s.isClosed
	s.isClosed = true
	if wasOpen && s.isCounted && (s.isDismissed || memnet.IsEnded(s.Conn)) {
		s.at.handshakes.grant()
	}
	back()
	return s.Conn.Close()
}
