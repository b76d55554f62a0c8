package simtest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

// A queue is a state with one of several bugs.
type queue struct {
	Bug     string
	Workers map[string]bool
	Chosen  string
	Stamp   int64
	Served  int `json:"-"`
}

func (q *queue) serve(worker string) (served int) {
	q.Workers[worker] = true
	switch q.Bug {
	case "map order":
		for name := range q.Workers {
			q.Chosen = name
		}
	case "timestamp":
		q.Stamp = time.Now().UnixNano()
	case "omitted field":
		q.Served++
	}
	return q.Served
}

// A streamedQueue is a [statemachine.Streaming] state machine that holds a queue.
type streamedQueue struct{ state queue }

func (s *streamedQueue) Apply(_ raft.Index, command []byte) []byte {
	return fmt.Append(nil, s.state.serve(fmt.Sprintf("%x", command)))
}

func (*streamedQueue) Query([]byte) []byte { return nil }

func (s *streamedQueue) Snapshot() (write func(io.Writer) error, release func(), err error) {
	if s.state.Bug == "failing Snapshot" {
		return nil, nil, errors.New("no luck")
	}
	saved, err := json.Marshal(&s.state)
	return func(to io.Writer) error {
		_, err := to.Write(saved)
		return err
	}, nil, err
}

func (s *streamedQueue) Restore(from io.Reader) error {
	switch s.state.Bug {
	case "failing Restore":
		return errors.New("no luck")
	case "panicking Restore":
		panic("no luck")
	}
	s.state = queue{Workers: map[string]bool{}}
	return json.NewDecoder(from).Decode(&s.state)
}

var queueAdapters = map[string]func(queue) statemachine.Machine{
	"Adapt": func(q queue) statemachine.Machine { return statemachine.Adapt(&streamedQueue{q}) },
	"Declared": func(q queue) statemachine.Machine {
		return statemachine.Declared{Machine: statemachine.Adapt(&streamedQueue{q})}
	},
}

// reportOf returns the failure report for a buggy queue behind an adapter.
func reportOf(adapter, bug string) string {
	return fmt.Sprint(simtest.Check(simtest.Subject{
		New: func() statemachine.Machine {
			return queueAdapters[adapter](queue{Bug: bug, Workers: map[string]bool{}})
		},
		Next: func(c *simtest.Client) simtest.Operation {
			return simtest.Operation{Command: fmt.Appendf(nil, `"worker %d"`, c.Draw(3))}
		},
	}, 1, 5))
}

var unwrittenMethods = regexp.MustCompile(`\b(Save|Load|Freeze|LoadFrom|SnapshotBytes)\b`)

func TestBehindAnAdapterTheReportNamesTheUsersFieldAndNoMethodOfTheAdapter(t *testing.T) {
	for adapter := range queueAdapters {
		for bug, field := range map[string]string{"map order": "Chosen", "timestamp": "Stamp", "omitted field": "Served"} {
			want := fmt.Sprintf(", streamedQueue.state.%s is ", field)
			if got := reportOf(adapter, bug); !strings.Contains(got, want) || unwrittenMethods.MatchString(got) {
				t.Errorf("%s, %s: got %s\nwant %q, and no method that the user has not written", adapter, bug, got, want)
			}
		}
	}
}

func TestTheReportNamesTheStreamingMethodThatFails(t *testing.T) {
	for bug, want := range map[string]string{
		"failing Snapshot":  "Snapshot has failed: no luck",
		"failing Restore":   "Restore refuses what Snapshot wrote: no luck",
		"panicking Restore": "Restore panicked: no luck",
		"omitted field":     "does Snapshot leave something out, or Restore",
	} {
		if got := reportOf("Adapt", bug); !strings.Contains(got, want) {
			t.Errorf("%s: got %s\nwant %q", bug, got, want)
		}
	}
}
