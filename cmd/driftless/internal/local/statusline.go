package local

import (
	"context"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A statusLine shows a cluster's state. On a terminal it updates one line. Elsewhere it prints a line whenever the
// leader or the number of answering servers changes.
type statusLine struct {
	out      io.Writer
	terminal bool

	mutex sync.Mutex
	shown string
}

func newStatusLine(s cli.Streams) *statusLine {
	return &statusLine{out: s.ErrFile(), terminal: cli.IsTerminal(s.ErrFile())}
}

const clearLine = "\r\x1b[K"

// print prints a permanent line above the status.
func (l *statusLine) print(text string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.terminal {
		fmt.Fprint(l.out, clearLine)
		fmt.Fprintf(cli.AsText(l.out), "%s\n%s", text, l.shown)
		return
	}
	fmt.Fprintln(cli.AsText(l.out), text)
}

// show updates the status. The details appear only on a terminal.
func (l *statusLine) show(brief, details string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	switch {
	case l.terminal:
		l.shown = brief + details
		fmt.Fprint(l.out, clearLine+l.shown)
	case brief != l.shown:
		l.shown = brief
		fmt.Fprintln(l.out, brief)
	}
}

// hide clears the line.
func (l *statusLine) hide() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.terminal {
		fmt.Fprint(l.out, clearLine)
		l.shown = ""
	}
}

// statusPollInterval is how often the status is polled once the cluster is ready.
const statusPollInterval = time.Second

// follow shows a cluster's status until the context ends. It calls ready once, when the cluster first has a leader.
func (l *statusLine) follow(ctx context.Context, asking *client.Client, servers []string, ready func(leader uint32) error) error {
	defer l.hide()
	pause, before, since := localstate.StartupPollInterval, uint64(0), time.Now()
	for ctx.Err() == nil {
		now, err := operator.StatusOf(ctx, asking, servers)
		usable := err == nil && now.Leader != 0 && now.Answering > 0
		if usable && ready != nil {
			l.hide()
			if err := ready(now.Leader); err != nil {
				return err
			}
			ready, pause, before = nil, statusPollInterval, now.Revision
		}
		switch {
		case usable:
			changes := float64(now.Revision-min(before, now.Revision)) / time.Since(since).Seconds()
			before, since = now.Revision, time.Now()
			verb := wording.Agree(len(now.Servers), "answers", "answer")
			l.show(fmt.Sprintf("node %d leads, %d of %d %s", now.Leader, now.Answering, len(now.Servers), verb),
				fmt.Sprintf("; %s at revision %d, %s per second", wording.Plural(now.Items, "key"), now.Revision,
					wording.Plural(int64(math.Round(changes)), "change")))
		case ready == nil:
			l.show("no leader", "; see 'driftless cluster status'")
		default:
			l.show("starting", "")
		}
		environment.Sleep(ctx, pause)
	}
	return nil
}
