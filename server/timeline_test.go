package server

import (
	"fmt"
	"log/slog"
	"reflect"
	"regexp"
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

func newTimeline(t *testing.T) *timeline { return &timeline{t: t, begun: time.Now()} }

// withTimeline runs a test in virtual time.
func withTimeline(t *testing.T, do func(*timeline)) {
	t.Helper()
	runInVirtualTime(t, func(t *testing.T) { do(newTimeline(t)) })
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

// sleep lets time pass, and returns when all goroutines wait.
func (*timeline) sleep(duration time.Duration) {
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

// expect compares the result of take, times included.
func (l *timeline) expect(about string, want ...string) {
	l.t.Helper()
	if got := l.take(about); !slices.Equal(got, want) {
		l.t.Fatalf("got\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(want, "\n\t"))
	}
}

// text returns all lines that were not taken.
func (l *timeline) text() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return strings.Join(l.lines, "\n")
}

// expectCount expects a text so many times in the lines that were not taken.
func (l *timeline) expectCount(times int, text string) {
	l.t.Helper()
	if all := l.text(); strings.Count(all, text) != times {
		l.t.Fatalf("%q is not logged %d times:\n%s", text, times, all)
	}
}

var infoOrAbove = regexp.MustCompile(`^\S+ (INFO|WARN|ERROR) `)

// expectLogged takes all lines, and expects one event of the level Info or above for each text, and no other. It does not
// wait for other goroutines, so it also works in real time.
func (l *timeline) expectLogged(when string, texts ...string) {
	l.t.Helper()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	events := slices.DeleteFunc(l.lines, func(line string) bool { return !infoOrAbove.MatchString(line) })
	if l.lines = nil; !slices.EqualFunc(events, texts, strings.Contains) {
		l.t.Errorf("%s: logged %q, want %q", when, events, texts)
	}
}

// equal compares two values, which may be of different types if they are printed alike.
func (l *timeline) equal(what string, got, want any) {
	l.t.Helper()
	if !reflect.DeepEqual(got, want) && fmt.Sprint(got) != fmt.Sprint(want) {
		l.t.Fatalf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}
