package memcluster

import (
	"log/slog"
	"strings"
	"sync"
)

// A Log keeps log events of all levels, each as a line such as `level=INFO msg=joined id=1`.
type Log struct {
	mutex sync.Mutex
	lines []string
}

// Handler returns a handler that writes to the log.
func (l *Log) Handler() slog.Handler {
	return slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}})
}

// Write adds a line.
func (l *Log) Write(line []byte) (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.lines = append(l.lines, strings.TrimSuffix(string(line), "\n"))
	return len(line), nil
}

// Lines returns the lines that contain a text.
func (l *Log) Lines(text string) (lines []string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, line := range l.lines {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (l *Log) String() string { return strings.Join(l.Lines(""), "\n") }
