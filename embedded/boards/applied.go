//go:build unix

package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/sim/witness"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// readInterval is the pause between reading the applied entries of two boards.
// Each board keeps only its last 32.
const readInterval = 15 * time.Millisecond

// An appliedLog collects the command and response that the boards report for
// each index. All boards must report the same.
type appliedLog struct {
	fleet   *fleet
	entries map[uint64]entry
	last    uint64
	cursors []cursor // by board
}

type entry struct {
	text  string
	first int // the board that reported it first
}

// A cursor is the read position in one board's applied entries.
type cursor struct {
	line  *line
	after uint64
}

// follow reads the boards in turns until it is stopped.
func (l *appliedLog) follow(ctx context.Context, stopped <-chan struct{}) error {
	for turn := 0; ; turn = (turn + 1) % len(l.cursors) {
		select {
		case <-stopped:
			return nil
		case <-time.After(readInterval):
		}
		if err := l.read(ctx, turn); err != nil {
			return err
		}
	}
}

// complete reads the remaining entries once the boards have converged.
func (l *appliedLog) complete(ctx context.Context) error {
	for number := range l.cursors {
		if err := l.read(ctx, number); err != nil {
			return err
		}
	}
	return nil
}

// read fetches a board's newly applied entries. After a restart it starts
// over, because the board applies them again.
func (l *appliedLog) read(ctx context.Context, number int) error {
	b, r := l.fleet.boards[number], &l.cursors[number]
	if now := b.line.Load(); now != r.line {
		*r = cursor{line: now}
	}
	if r.line == nil {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	lines, err := r.line.ask(within, fmt.Sprintf("applied %d", r.after))
	if errors.Is(err, errOff) || within.Err() != nil {
		return nil // it will be asked again
	}
	for _, text := range lines {
		text, is := strings.CutPrefix(text, "applied ")
		if !is {
			continue
		}
		index, _, _ := strings.Cut(text, " ")
		if r.after, err = strconv.ParseUint(index, 10, 64); err != nil {
			return verdict.FindingError(fmt.Sprintf("%v has applied %q", b, text))
		}
		if known, there := l.entries[r.after]; !there {
			l.entries[r.after] = entry{text, b.number}
		} else if known.text != text {
			return verdict.FindingError(fmt.Sprintf("board %d has applied %s, and %v %s", known.first, known.text, b, text))
		}
		l.last = max(l.last, r.after)
	}
	return err
}

// unreadEntries is how many entries no board was asked about in time.
func (l *appliedLog) unreadEntries() int { return int(l.last) - len(l.entries) }

// check verifies the applied responses against the register model, and the
// clients' results against those responses. It needs all entries.
func (l *appliedLog) check(operations []*operation) error {
	var w witness.Witness
	w.Reset(register.Registers)
	responses := map[string]string{} // by command
	for index := uint64(1); index <= l.last; index++ {
		words := strings.Fields(l.entries[index].text)
		if len(words) != 3 { // not a command
			continue
		}
		command, err := hex.DecodeString(words[1])
		response, failed := hex.DecodeString(words[2])
		if err = errors.Join(err, failed); err != nil {
			return verdict.FindingError(fmt.Sprintf("a board has applied %q", l.entries[index].text))
		}
		id, sequence, wrapped, in := session.ParseCommand(command)
		state, _, answer := session.ParseResponse(response)
		if !in || state != session.Done {
			continue
		}
		if first, again := responses[words[1]]; again {
			if first != words[2] {
				return verdict.FindingError(fmt.Sprintf("a command that came again at %d was answered %s, and %s before", index, words[2], first))
			}
			continue
		}
		responses[words[1]] = words[2]
		at, input, output := parse(wrapped, answer)
		if rule, what := w.Executed(index, id, sequence, at, input, output); rule != witness.Holds {
			return verdict.FindingError(fmt.Sprintf("%s: %s", rule, what))
		}
	}
	for _, o := range operations {
		if o.session == 0 || o.Unknown {
			continue
		}
		if rule, what := w.Answered(0, o.session, o.sequence, o.Output); rule != witness.Holds {
			return verdict.FindingError(fmt.Sprintf("%s: %s", rule, what))
		}
	}
	return nil
}

// parse decodes a register command and its response.
func parse(command, response []byte) (at int, in linearizability.RegisterInput, out linearizability.RegisterOutput) {
	c, _ := register.ParseCommand(command)
	in = linearizability.RegisterInput{Value: c.Value, Expected: c.Expected}
	switch c.Kind {
	case register.Write:
		in.Kind = linearizability.Write
	case register.Add:
		in.Kind = linearizability.Add
	case register.CompareAndSwap:
		in.Kind = linearizability.CompareAndSwap
	}
	outcome, value := register.ParseResponse(response)
	return int(c.Register), in, linearizability.RegisterOutput{Failed: outcome == register.Mismatch, Value: value}
}
