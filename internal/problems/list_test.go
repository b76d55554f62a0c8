package problems

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestTheListDecidesWhatIsLoggedAndShown(t *testing.T) {
	full, other, slow := errors.New("full"), errors.New("other"), Named(protocol.SlowDisk)
	for name, test := range map[string]struct {
		play         func(*List)
		lines, shown int
	}{
		"it lasts": {lines: 1, shown: 1, play: func(l *List) {
			l.Update(BadRules, "", full)
			l.Update(BadRules, "", full)
		}},
		"it lasts a day": {lines: 2, shown: 1, play: func(l *List) {
			l.Update(BadRules, "", full)
			time.Sleep(repeatInterval)
			l.Update(BadRules, "", full)
		}},
		"its cause changes": {lines: 2, shown: 1, play: func(l *List) {
			l.Update(BadRules, "", full)
			l.Update(BadRules, "", other)
		}},
		"its cause changes each time": {lines: causesMax + 1, shown: 1, play: func(l *List) {
			for port := range 100 {
				l.Update(BadRules, "", fmt.Errorf("from port %d", port))
			}
		}},
		"it ends": {lines: 2, play: func(l *List) {
			l.Update(BadRules, "", full)
			l.Update(BadRules, "", nil)
		}},
		"it comes and goes": {lines: 1, play: func(l *List) {
			for range 30 {
				l.Set(slow, "")
				l.Replace(slow)
				time.Sleep(time.Second)
			}
		}},
		"it comes back and stays": {lines: 1, shown: 1, play: func(l *List) {
			l.Set(slow, "")
			l.Clear(slow, "")
			time.Sleep(slow.Memory / 2)
			l.Set(slow, "")
		}},
		"it has just begun": {lines: 1, play: func(l *List) { l.Set(NoLink, "2") }},
		"its signs have ceased": {lines: 2, play: func(l *List) {
			l.Set(NoPeerAccepted, "")
			time.Sleep(NoPeerAccepted.Lingers)
		}},
		"one of two is left": {lines: 3, shown: 1, play: func(l *List) {
			l.ReplaceTexts(Reported, []string{"a", "b"})
			l.ReplaceTexts(Reported, []string{"b"})
		}},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var log strings.Builder
			l := New(slog.New(slog.NewTextHandler(&log, nil)))
			test.play(l)
			if shown, lines := len(l.Present()), strings.Count(log.String(), "\n"); shown != test.shown || lines != test.lines {
				t.Errorf("%s: got %d problems and %d lines, want %d and %d:\n%s", name, shown, lines, test.shown, test.lines, &log)
			}
		})
	}
}

func TestEachTextNamesOnlyItsOwnAttributes(t *testing.T) {
	for _, kind := range Kinds {
		if got := (&Problem{Kind: kind}).Text(); strings.Contains(got, "{") {
			t.Errorf("%s: got %q, want no placeholder", kind.Name, got)
		}
	}
}

func TestAProblemWithJoinedErrorsIsOneLine(t *testing.T) {
	p := Problem{Kind: NoSpaceForSnapshot, Facts: []any{errors.Join(errors.New("one"), errors.New("two"))}}
	if got, want := p.Text(), "it has no space for a snapshot: one; two"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheRemedyNamesPermissionsOnlyIfTheyAreTheCause(t *testing.T) {
	for cause, isDenied := range map[error]bool{syscall.EACCES: true, syscall.EPERM: true, syscall.ENOSPC: false} {
		err := &fs.PathError{Op: "open", Path: "history", Err: cause}
		for _, p := range []Problem{
			{Kind: UnwrittenHistory, Facts: []any{"history", err}}, {Kind: NoRecording, Facts: []any{cause}},
		} {
			got := p.Remedy()
			if strings.Contains(got, "permissions") != isDenied || strings.Contains(got, "Free space") == isDenied {
				t.Errorf("%s after %v: got %q", p.Kind.Name, cause, got)
			}
		}
	}
}

func TestTheSurplusOfAFullListIsNotLoggedAgain(t *testing.T) {
	var log strings.Builder
	list := New(slog.New(slog.NewTextHandler(&log, nil)))
	var texts []string
	for i := range 300 {
		texts = append(texts, fmt.Sprint("problem ", i))
	}
	list.ReplaceTexts(Reported, texts)
	log.Reset()
	list.ReplaceTexts(Reported, texts)
	if got := log.String(); got != "" {
		t.Errorf("got the lines\n%swant none", got)
	}
}
