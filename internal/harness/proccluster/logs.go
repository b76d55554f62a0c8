package proccluster

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"strings"
	"sync"
	"time"
)

// A Line is a line of a server's log, written as JSON.
type Line struct {
	Server  int       `json:"-"`
	Text    string    `json:"-"` // the whole line
	Time    time.Time `json:"time"`
	Message string    `json:"msg"` // the whole line, if that is not JSON, such as a panic
	Error   string    `json:"error"`
	Role    string    `json:"role"`
	Term    uint64    `json:"term"`
}

// Logs are the lines of all servers, in the order in which they were read.
type Logs struct {
	mutex sync.Mutex
	lines []Line
	more  chan struct{} // closed when there is another line
}

// NewLogs returns empty logs.
func NewLogs() *Logs { return &Logs{more: make(chan struct{})} }

// read takes a server's lines until its process has ended, and writes a copy.
func (l *Logs) read(server int, log io.Reader, keep io.Writer) {
	lines := bufio.NewScanner(io.TeeReader(log, keep))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := Line{Server: server, Text: lines.Text()}
		if json.Unmarshal(lines.Bytes(), &line) != nil && line.Message == "" {
			line.Message = line.Text
		}
		l.mutex.Lock()
		l.lines = append(l.lines, line)
		close(l.more)
		l.more = make(chan struct{})
		l.mutex.Unlock()
	}
}

// Clear forgets all lines, which bounds the memory of a long run. Nobody may be waiting for a line meanwhile.
func (l *Logs) Clear() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.lines = nil
}

// Length is how many lines there are so far.
func (l *Logs) Length() int {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return len(l.lines)
}

// Await skips the first after lines, and waits for a line that matches.
func (l *Logs) Await(ctx context.Context, after int, wanted func(*Line) bool) (Line, error) {
	return l.await(ctx, after, wanted, nil)
}

// await returns [io.EOF] if no line matches that was read before end is closed.
func (l *Logs) await(ctx context.Context, after int, wanted func(*Line) bool, end <-chan struct{}) (Line, error) {
	for ended := false; ; {
		l.mutex.Lock()
		lines, more := l.lines, l.more
		l.mutex.Unlock()
		for ; after < len(lines); after++ {
			if wanted(&lines[after]) {
				return lines[after], nil
			}
		}
		if ended {
			return Line{}, io.EOF
		}
		select {
		case <-more:
		case <-end:
			ended = true // the last lines may have come since they were looked at
		case <-ctx.Done():
			return Line{}, context.Cause(ctx)
		}
	}
}

// Last returns a server's last few lines, ignoring the first after lines of
// all servers.
func (l *Logs) Last(server, after int) string {
	const most = 3
	l.mutex.Lock()
	defer l.mutex.Unlock()
	var last []string
	for _, line := range l.lines[after:] {
		if line.Server == server {
			last = append(last, line.Text)
		}
	}
	return strings.Join(last[max(0, len(last)-most):], "; ")
}

// HasMessage matches a message of one server.
func HasMessage(server int, message string) func(*Line) bool {
	return func(l *Line) bool { return l.Server == server && l.Message == message }
}
