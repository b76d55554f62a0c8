package server

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A timeline holds log events and notes of a test in virtual time, each after the time since the timeline began.
type timeline struct {
	t     *testing.T
	begun time.Time

	mutex sync.Mutex
	lines []string
}

// withTimeline runs a test in virtual time.
func withTimeline(t *testing.T, do func(*timeline)) {
	t.Helper()
	virtualTime(t)
	synctest.Test(t, func(t *testing.T) { do(&timeline{t: t, begun: time.Now()}) })
}

func (l *timeline) note(format string, values ...any) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.lines = append(l.lines, time.Since(l.begun).String()+" "+fmt.Sprintf(format, values...))
}

// Write takes a line of the logger.
func (l *timeline) Write(line []byte) (int, error) {
	l.note("%s", strings.TrimSpace(strings.TrimPrefix(string(line), "level=")))
	return len(line), nil
}

func (l *timeline) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}

// pass lets time pass, and returns when all goroutines wait.
func (*timeline) pass(duration time.Duration) {
	synctest.Wait()
	time.Sleep(duration)
	synctest.Wait()
}

// take returns the lines since the last call that contain a text.
func (l *timeline) take(about string) []string {
	synctest.Wait()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	lines := slices.DeleteFunc(l.lines, func(line string) bool { return !strings.Contains(line, about) })
	l.lines = nil
	return lines
}

// expect compares the result of take.
func (l *timeline) expect(about string, want ...string) {
	l.t.Helper()
	if got := l.take(about); !slices.Equal(got, want) {
		l.t.Fatalf("got\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(want, "\n\t"))
	}
}

// same compares a value, as it is printed.
func (l *timeline) same(what string, got, want any) {
	l.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		l.t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}
