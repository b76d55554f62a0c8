//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/driftless-raft/driftless/embedded/emulator"
)

// errOff is returned for a board without power.
var errOff = errors.New("the board has no power")

// A line is a board's serial line from power-on to power-off. It is safe for
// concurrent use: tags match answers to commands.
type line struct {
	board    *emulator.Board
	logFile  *logFile      // all input and output
	inFlight chan struct{} // semaphore of requestsMax
	off      chan struct{} // closed when the board has no power

	mu      sync.Mutex
	tag     int
	waiting map[string]*pendingCommand
}

// A pendingCommand is a shell command that waits for its answer.
type pendingCommand struct {
	lines    []string
	answered chan struct{}
}

// greeting is how a board's first line begins, which has no tag.
const greeting = "driftless"

// requestsMax limits the client requests in flight on a line. A board buffers
// 255 unread bytes and drops the rest.
const requestsMax = 2

// listen starts reading a board's output. Await greeted to get its first line.
func listen(b *emulator.Board, r *logFile) (l *line, greeted *pendingCommand) {
	greeted = &pendingCommand{answered: make(chan struct{})}
	l = &line{
		board: b, logFile: r, inFlight: make(chan struct{}, requestsMax), off: make(chan struct{}),
		waiting: map[string]*pendingCommand{greeting: greeted},
	}
	go l.listen()
	return l, greeted
}

func (l *line) listen() {
	defer close(l.off)
	for text := range l.board.Lines() {
		l.logFile.printf("output %s", text)
		tag, answer, _ := strings.Cut(text, " ")
		l.mu.Lock()
		if q := l.waiting[tag]; q != nil {
			q.lines = append(q.lines, answer)
			if !strings.HasPrefix(answer, "applied ") { // more lines follow an "applied" line
				delete(l.waiting, tag)
				close(q.answered)
			}
		}
		l.mu.Unlock()
	}
}

// ask types a command and returns the lines of its answer.
func (l *line) ask(ctx context.Context, command string) ([]string, error) {
	q := &pendingCommand{answered: make(chan struct{})}
	l.mu.Lock()
	l.tag++
	tag := fmt.Sprintf("#%d", l.tag)
	l.waiting[tag] = q
	l.logFile.printf("input  %s %s", tag, command)
	err := l.board.Say(tag + " " + command + "\n")
	l.mu.Unlock()
	if err != nil {
		return nil, errOff
	}
	return l.await(ctx, q)
}

// await waits for an answer. One that comes later is ignored.
func (l *line) await(ctx context.Context, q *pendingCommand) ([]string, error) {
	select {
	case <-q.answered:
		return q.lines, nil
	case <-l.off:
		return nil, errOff
	case <-ctx.Done():
		l.mu.Lock()
		defer l.mu.Unlock()
		maps.DeleteFunc(l.waiting, func(_ string, other *pendingCommand) bool { return other == q })
		return nil, context.Cause(ctx)
	}
}

// request is ask for the clients' long commands, limited to requestsMax at a
// time. It returns the answer's last line.
func (l *line) request(ctx context.Context, command string) (string, error) {
	select {
	case l.inFlight <- struct{}{}:
		defer func() { <-l.inFlight }()
	case <-l.off:
		return "", errOff
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	lines, err := l.ask(ctx, command)
	if err != nil {
		return "", err
	}
	return lines[len(lines)-1], nil
}
