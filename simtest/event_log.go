package simtest

import (
	"fmt"
	"strings"

	"github.com/driftless-raft/driftless/sim"
)

// An eventLog is a ring buffer of the latest events that concern the subject. A failure report lists them.
type eventLog struct {
	events [eventsMax]event
	count  int
}

const eventsMax = 12

type event struct {
	// at is the simulated time in nanoseconds.
	at     uint64
	server int
	kind   eventKind
	what   Operation
}

type eventKind uint8

const (
	// A server has started with a new state machine.
	started eventKind = iota
	// A server has loaded a snapshot.
	loaded
	// A server is the first to have applied a command.
	applied
	// A client has received a response or a query result.
	answered
)

func (l *eventLog) add(host *sim.WorkloadRun, server int, kind eventKind, what *Operation) {
	e := &l.events[l.count%eventsMax]
	*e = event{at: host.Now(), server: server, kind: kind}
	if what != nil {
		e.what = *what
	}
	l.count++
}

// replaceWith replaces the events by the last operations of a history.
func (l *eventLog) replaceWith(history []Operation) {
	l.count = 0
	for i := max(len(history)-eventsMax, 0); i < len(history); i++ {
		o := &history[i]
		l.events[l.count] = event{at: o.at, kind: answered, what: *o}
		l.count++
	}
}

// formatEvents formats the event log, one event a line.
func (r *subjectRun) formatEvents() string {
	var b strings.Builder
	for i := max(r.recent.count-eventsMax, 0); i < r.recent.count; i++ {
		e := &r.recent.events[i%eventsMax]
		fmt.Fprintf(&b, "  %10.3f ms  ", float64(e.at)/1e6)
		switch e.kind {
		case started:
			fmt.Fprintf(&b, "server %d starts with a new state machine\n", e.server)
		case loaded:
			fmt.Fprintf(&b, "server %d loads a snapshot\n", e.server)
		case applied:
			fmt.Fprintf(&b, "server %d is the first to apply: client %d %s\n", e.server, e.what.Client, r.describe(&e.what))
		case answered:
			fmt.Fprintf(&b, "client %d %s\n", e.what.Client, r.describe(&e.what))
		}
	}
	return b.String()
}
