package cli

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/progress/meter"
)

// WarnOfContextVariable warns if DRIFTLESS_CONTEXT overrides the current context, because commands would then change a
// different cluster than the user expects.
func (s Streams) WarnOfContextVariable(used string) {
	if named := os.Getenv("DRIFTLESS_CONTEXT"); named != "" && named != used {
		fmt.Fprintf(s.Err, "driftless: DRIFTLESS_CONTEXT is %q, so commands use that context until you unset it\n", named)
	}
}

// A slow command prints the reason for its delay after FirstNoticeAfter, and then at every noticeInterval.
const (
	FirstNoticeAfter = 2 * time.Second
	noticeInterval   = 10 * time.Second
)

// PrintDelayNotices prints what describe returns once work has taken two seconds, and then regularly, until the returned
// function is called. An empty description is not printed.
func (s Streams) PrintDelayNotices(describe func() string) (stop func()) {
	ctx, end := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		begun := time.Now()
		for pause := FirstNoticeAfter; environment.Sleep(ctx, pause); pause = noticeInterval {
			if text := describe(); text != "" {
				fmt.Fprintf(s.Err, "driftless: after %v: %s\n", time.Since(begun).Round(time.Second), text)
			}
		}
	})
	return func() { end(); running.Wait() }
}

// redrawInterval is the time between updates of the progress line on a terminal, and also the delay before the line
// first appears.
const redrawInterval = 300 * time.Millisecond

// ShowProgress shows a command's progress until the returned function is called: as a single updated line on a
// terminal, and as periodic notices elsewhere. The function obstacle may be nil, or says what delays the command. Both
// step and obstacle are called from other goroutines.
func (s Streams) ShowProgress(step func() meter.Step, obstacle func() string) (stop func()) {
	if obstacle == nil {
		obstacle = func() string { return "" }
	}
	if s.display == nil {
		return s.PrintDelayNotices(func() string { return strings.Trim(step().Text+"; "+obstacle(), "; ") })
	}
	stopNotices := s.PrintDelayNotices(obstacle)
	ctx, end := context.WithCancel(context.Background())
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for begun := time.Now(); environment.Sleep(ctx, redrawInterval); {
			if now := step(); now.Text != "" {
				now.Text = fmt.Sprintf("%v  %s", time.Since(begun).Round(time.Second), now.Text)
				s.display.Show(now)
			}
		}
		s.display.Hide()()
	})
	return func() {
		stopNotices()
		end()
		drawing.Wait()
	}
}

// WithoutBar returns streams that show progress only in notices. A bar would erase what the user types, or what another
// program of a pipeline prints, such as its question for a password.
func (s Streams) WithoutBar() Streams {
	s.display = nil
	return s
}

// ShowReading shows the progress of reading the named input until stop is called. The caller writes the bytes that it
// reads to the returned counter.
func (s Streams) ShowReading(purpose, name string) (read *meter.Counter, stop func()) {
	read, total := new(meter.Counter), uint64(0)
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		total = uint64(info.Size())
	} else if name == "-" || err == nil && !info.IsDir() {
		s = s.WithoutBar()
	}
	return read, s.ShowProgress(func() meter.Step {
		step := meter.Bytes(read.Load(), total, "so far")
		step.Text = purpose + ": " + step.Text
		return step
	}, nil)
}
