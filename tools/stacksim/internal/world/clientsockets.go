package world

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// This file judges a Go client by its sockets alone, since TLS may hide what they carry.

const (
	// keepaliveTime is after how long a silence gRPC closes a connection.
	keepaliveTime = 15 * time.Second
	// spareTime is longer than a spare connection outlasts the connection beside which it was opened.
	spareTime = time.Second
	// handshakeTurns is how often a server answers until it has answered a call: for TLS, for HTTP/2, and for the call.
	handshakeTurns = 3
)

// ClientSockets are the connections of one Go client.
type ClientSockets struct {
	// IsClosed says that the application has begun to close the client.
	IsClosed bool
	// Generation is that of the last cluster that the client is known to belong to.
	Generation int
	// UnansweredMax is the largest number of bytes that a connection has sent in a row without receiving any.
	UnansweredMax int64

	world     *World
	name      string
	dial      memnet.Dialer
	byAddress map[string]*dialled
}

// dialled is what a client has done at one address.
type dialled struct {
	open              []*clientSocket
	changedAt         time.Duration // when a connection was last opened or closed
	dials, handshakes allowance
}

// NewClientSockets returns those of a new client.
func (w *World) NewClientSockets(dial memnet.Dialer) *ClientSockets {
	w.Result.Events["Go clients"]++
	return &ClientSockets{
		Generation: w.Model.Generation(), world: w, dial: dial, byAddress: map[string]*dialled{},
		name: fmt.Sprint("client-", w.Result.Events["Go clients"]),
	}
}

// Dial is the client's dialer.
func (c *ClientSockets) Dial(ctx context.Context, address string) (net.Conn, error) {
	if c.byAddress[address] == nil {
		c.byAddress[address] = &dialled{}
	}
	at := c.byAddress[address]
	c.checkDial(address, at)
	connection, err := c.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	w := c.world
	s := &clientSocket{Conn: connection, client: c, address: address, at: at, readAt: w.Now()}
	for _, m := range w.Machines {
		if m.Address() == connection.RemoteAddr().String() {
			s.server = m.Process
		}
	}
	at.open, at.changedAt = append(at.open, s), w.Now()
	return s, nil
}

func (c *ClientSockets) checkDial(address string, at *dialled) {
	defer seeded.Outside()()
	w := c.world
	w.Evaluate(result.DialBudget)
	if !at.dials.spend(w.Now(), dialBudget) {
		w.Fail(result.DialBudget, "%s has exceeded its dials of %s: %v", c.name, address, dialBudget)
	}
	works := func(s *clientSocket) bool { return s.isUsed && s.health().Works }
	// The servers of a restored cluster refuse a client of the earlier one, so its connections do not work.
	if w.isCalm() && !c.IsClosed && c.Generation == w.Model.Generation() && slices.ContainsFunc(at.open, works) {
		w.Fail(result.KeepsHealthy, "%s dials %s beside a working connection, and nothing has been wrong since %v",
			c.name, address, w.troubledAt)
	}
}

// A clientSocket is one connection of a Go client.
type clientSocket struct {
	net.Conn
	client  *ClientSockets
	address string
	at      *dialled
	server  *Process // nil for a server of another cluster

	unanswered           int64 // the bytes written since the last read
	turns                int   // how often the server has answered a write
	hasWritten, isAsking bool
	readAt, overdueAt    time.Duration // of the last read, and of the last one that has ended a silence of keepaliveTime
	// isUsed says that it is established and no spare one: it has been the only connection to its address for a while.
	isUsed bool
	// hasRival says that another connection to its address has answered, and isDismissed that its server is stopping.
	hasRival, isDismissed bool
}

func (s *clientSocket) health() memnet.Health { return memnet.HealthOf(s.Conn) }

// Read implements [net.Conn].
func (s *clientSocket) Read(into []byte) (int, error) {
	count, err := s.Conn.Read(into)
	if count == 0 {
		return count, err
	}
	w := s.client.world
	if w.Now()-s.readAt >= keepaliveTime {
		s.overdueAt = w.Now()
	}
	if s.readAt = w.Now(); s.isAsking {
		s.turns, s.isAsking = s.turns+1, false
	}
	s.unanswered = 0
	s.isDismissed = s.server == nil || s.server.isStopping
	for _, other := range s.at.open {
		other.hasRival = other.hasRival || other != s && s.turns > 1
	}
	s.isUsed = s.isUsed || s.turns >= handshakeTurns && len(s.at.open) == 1 && w.hasRunFor(spareTime, s.at.changedAt)
	return count, err
}

// Write implements [net.Conn].
func (s *clientSocket) Write(data []byte) (int, error) {
	if s.isAsking = true; !s.hasWritten {
		s.hasWritten = true
		s.checkHandshake()
	}
	s.unanswered += int64(len(data))
	s.client.UnansweredMax = max(s.client.UnansweredMax, s.unanswered)
	return s.Conn.Write(data)
}

// checkHandshake counts a connection with its first write, since a dial that has lost a race costs the server no work.
func (s *clientSocket) checkHandshake() {
	defer seeded.Outside()()
	c, w := s.client, s.client.world
	w.Logf(c.name, "CONNECTS to %s at %v, and has %d connections to it", s.address, s.RemoteAddr(), len(s.at.open))
	if !s.at.handshakes.spend(w.Now(), handshakeBudget) {
		w.Fail(result.DialBudget, "%s has exceeded its handshakes with %s: %v", c.name, s.address, handshakeBudget)
	}
}

// Close implements [net.Conn].
func (s *clientSocket) Close() error {
	if index := slices.Index(s.at.open, s); index >= 0 {
		s.at.open, s.at.changedAt = slices.Delete(s.at.open, index, index+1), s.client.world.Now()
		s.checkClose()
	}
	return s.Conn.Close()
}

// checkClose demands a proof that a connection was no good. A connection that the server or the network has ended may be
// replaced for free.
func (s *clientSocket) checkClose() {
	defer seeded.Outside()()
	c, w := s.client, s.client.world
	switch {
	case c.IsClosed || !s.hasWritten:
	case s.isDismissed && s.server != nil || s.health().IsEnded:
		s.at.handshakes.grant()
	case s.isUsed && s.server != nil:
		w.Evaluate(result.KeepsHealthy)
		// The answer to a keepalive may be read just after its time has run out.
		isOverdue := w.Now()-s.readAt >= keepaliveTime || s.overdueAt > 0 && !w.hasRunFor(spareTime, s.overdueAt)
		if !s.hasRival && !isOverdue {
			w.Fail(result.KeepsHealthy, "%s closes its connection to %s after %v of silence, and no other has answered",
				c.name, s.address, w.Now()-s.readAt)
		}
	}
}
