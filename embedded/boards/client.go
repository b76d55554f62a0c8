//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/statemachine/session"
)

const (
	clients = 4
	// registers is how many registers the clients use: few, to cause
	// contention.
	registers = 4
	// attemptTimeout is how long a client waits before it tries another board.
	attemptTimeout = 2 * electionTimeout
	// maxThinkTime is the longest pause between two operations of a client.
	maxThinkTime = 40 * time.Millisecond
)

// An operation is one that a client has begun.
type operation struct {
	linearizability.RegisterOperation
	register          uint8
	session, sequence uint64 // of a command
}

// A history holds the operations of all clients, in order of invocation.
type history struct {
	mu         sync.Mutex
	clock      int64
	operations []*operation
}

// invoke records the start of an operation.
func (h *history) invoke(o *operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	o.Invoked, o.Returned, o.Unknown = h.clock, linearizability.Open, true
	h.operations = append(h.operations, o)
}

// returned records the end of an operation. A nil output means that its
// outcome is unknown.
func (h *history) returned(o *operation, output *linearizability.RegisterOutput) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	o.Returned = h.clock
	if output != nil {
		o.Output, o.Unknown = *output, false
	}
}

// save writes the history to a file, an operation a line.
func (h *history) save(file string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var lines bytes.Buffer
	for _, o := range h.operations {
		fmt.Fprintf(&lines, `{"client":%d,"register":%d,"invoked":%d,"returned":%d,"session":%d,"sequence":%d,"what":%q}`+"\n",
			o.Client, o.register, o.Invoked, o.Returned, o.session, o.sequence,
			linearizability.Register.Describe(o.Input, o.Output, o.Unknown))
	}
	return os.WriteFile(file, lines.Bytes(), 0o600)
}

// A client has one operation in flight, in a session, and retries it until it
// is answered. It sees the boards only through their shells.
type client struct {
	number  int
	fleet   *fleet
	history *history
	random  *rand.Rand

	at                int    // the board it asks
	session, sequence uint64 // 0: none is open
}

// run operates until stopped is closed. The last operation must be answered before the
// context ends.
func (c *client) run(ctx context.Context, stopped <-chan struct{}) error {
	for {
		select {
		case <-stopped:
			return nil
		case <-time.After(time.Duration(c.random.Int64N(int64(maxThinkTime)))):
		}
		if err := c.operate(ctx); err != nil {
			return err
		}
	}
}

// operate runs one random operation on a random register.
func (c *client) operate(ctx context.Context) error {
	o := &operation{register: uint8(c.random.IntN(registers))}
	o.Client = c.number
	if c.random.IntN(3) == 0 {
		return c.read(ctx, o)
	}
	for c.session == 0 {
		if err := c.open(ctx); err != nil {
			return err
		}
	}
	o.Input = linearizability.RegisterInput{
		Kind:  [...]linearizability.RegisterKind{linearizability.Write, linearizability.Add, linearizability.CompareAndSwap}[c.random.IntN(3)],
		Value: c.random.Uint64N(1000), Expected: c.random.Uint64N(8),
	}
	return c.command(ctx, o)
}

// read reads a register linearizably at the current board, leader or not.
func (c *client) read(ctx context.Context, o *operation) error {
	var question [register.CommandBytes]byte
	n := register.PutRead(question[:], o.register)
	c.history.invoke(o)
	answer, err := c.requestUntilDone(ctx, fmt.Sprintf("read linearizable %x", question[:n]))
	if err != nil {
		return err
	}
	return c.answered(o, answer)
}

// open opens a session.
func (c *client) open(ctx context.Context) error {
	answer, err := c.requestUntilDone(ctx, "propose 01")
	if err == nil {
		_, c.session, _ = session.ParseResponse(answer)
		c.sequence = 0
	}
	return err
}

// command proposes a command in the session, so it is applied at most once.
func (c *client) command(ctx context.Context, o *operation) error {
	var body [session.HeaderBytes + register.CommandBytes]byte
	wrapped, length := body[session.HeaderBytes:], 0
	switch in := &o.Input; in.Kind {
	case linearizability.Write:
		length = register.PutWrite(wrapped, o.register, in.Value)
	case linearizability.Add:
		length = register.PutAdd(wrapped, o.register, in.Value)
	case linearizability.CompareAndSwap:
		length = register.PutCompareAndSwap(wrapped, o.register, in.Expected, in.Value)
	case linearizability.Read:
	}
	c.sequence++
	o.session, o.sequence = c.session, c.sequence
	n := session.PutCommand(body[:], c.session, c.sequence, length)
	c.history.invoke(o)
	answer, err := c.requestUntilDone(ctx, fmt.Sprintf("propose %x", body[:n]))
	if err != nil {
		return err
	}
	state, _, response := session.ParseResponse(answer)
	if state == session.Ended { // evicted by newer sessions, so the outcome is unknown
		c.session = 0
		c.history.returned(o, nil)
		return nil
	}
	if state != session.Done {
		return verdict.FindingError(fmt.Sprintf("client %d was answered %x, which is: %v", c.number, answer, state))
	}
	return c.answered(o, response)
}

// answered records an operation's response in the history.
func (c *client) answered(o *operation, response []byte) error {
	outcome, value := register.ParseResponse(response)
	if outcome != register.Done && outcome != register.Mismatch {
		return verdict.FindingError(fmt.Sprintf("client %d got the invalid response %x", c.number, response))
	}
	c.history.returned(o, &linearizability.RegisterOutput{Failed: outcome == register.Mismatch, Value: value})
	return nil
}

// requestUntilDone tries boards until one completes the command.
func (c *client) requestUntilDone(ctx context.Context, command string) ([]byte, error) {
	for {
		l := c.fleet.boards[c.at].line.Load()
		answer, err := "", errOff
		if l != nil {
			within, cancel := context.WithTimeout(ctx, attemptTimeout)
			answer, err = l.request(within, command)
			cancel()
		}
		if body, done := strings.CutPrefix(answer, "done"); done && err == nil {
			return hex.DecodeString(strings.TrimSpace(body))
		}
		c.redirect(answer)
		if err := pause(ctx, heartbeat/4); err != nil {
			return nil, err
		}
	}
}

// redirect follows the leader hint in an answer, or else picks a random board.
func (c *client) redirect(answer string) {
	leader := 0
	if _, hint, told := strings.Cut(answer, ", "); told {
		_, _ = fmt.Sscanf(hint, "%d leads", &leader)
	}
	if 0 < leader && leader <= len(c.fleet.boards) && leader != c.at+1 {
		c.at = leader - 1
	} else {
		c.at = c.random.IntN(len(c.fleet.boards))
	}
}
