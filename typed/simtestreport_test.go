package typed_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// A queue is a typed state with one of several bugs.
type queue struct {
	Bug     string
	Workers map[string]bool
	Chosen  string
	Stamp   int64
	Served  int `json:"-"`
}

func (q *queue) Apply(worker string) (served int, _ error) {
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
	return q.Served, nil
}

func (*queue) Query(string) (string, error) { return "", nil }

func TestSimtestNamesTheUsersFieldAndNoMethodOfPackageTyped(t *testing.T) {
	unwrittenMethods := regexp.MustCompile(`\b(Save|Load|Freeze|LoadFrom|SnapshotBytes)\b`)
	for bug, field := range map[string]string{"map order": "Chosen", "timestamp": "Stamp", "omitted field": "Served"} {
		got := fmt.Sprint(simtest.Check(simtest.Subject{
			New: func() statemachine.Machine { return typed.New(&queue{Bug: bug, Workers: map[string]bool{}}) },
			Next: func(c *simtest.Client) simtest.Operation {
				return simtest.Operation{Command: fmt.Appendf(nil, `"worker %d"`, c.Draw(3))}
			},
		}, 1, 5))
		want := fmt.Sprintf(", queue.%s is ", field)
		if !strings.Contains(got, want) || unwrittenMethods.MatchString(got) {
			t.Errorf("%s: got %s\nwant %q, and no method that the user has not written", bug, got, want)
		}
	}
}
