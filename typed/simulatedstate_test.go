package typed_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// A tally is a typed state that counts commands. A command may name a mistake, whose traces the next one removes.
type tally struct {
	Count int
	Text  string
	Share float64
	Cache int `json:"-"`
}

const panicsAtGarbage = "panics at this text with a flipped bit"

func (s *tally) Apply(mistake string) (int, error) {
	s.Count, s.Cache, s.Text, s.Share = s.Count+1, s.Cache+1, "", 0
	switch once := s.Count == 7; {
	case mistake == "is random once" && once:
		s.Text = fmt.Sprint(rand.Uint64())
	case mistake == "is infinite once" && once:
		s.Share = math.Inf(1)
	case mistake == "is too large once" && once:
		s.Text = strings.Repeat("x", 5000)
	case mistake == "is not UTF-8 once" && once:
		s.Text = "\xff"
	case mistake == "answers from a cache":
		return s.Cache, nil
	case len(mistake) == len(panicsAtGarbage) && mistake != panicsAtGarbage:
		panic("unknown command")
	}
	return s.Count, nil
}

func (s *tally) Query(mistake string) (int, error) {
	switch mistake {
	case "changes when asked":
		s.Share = 1
	case "is asked for a cache":
		return s.Cache, nil
	}
	return s.Count, nil
}

func tallies(mistake string) simtest.Subject {
	return simtest.Subject{
		New: func() statemachine.Machine { return typed.New(new(tally)) },
		Next: func(c *simtest.Client) simtest.Operation {
			if c.Draw(4) == 0 {
				return simtest.Operation{Question: fmt.Appendf(nil, "%q", mistake)}
			}
			return simtest.Operation{Command: fmt.Appendf(nil, "%q", mistake)}
		},
	}
}

// firstSeedWithJSON is the first one in which typed machines are compared by their JSON.
const firstSeedWithJSON = 5

func expectVerdict(t *testing.T, got error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestOneSeedFindsTheMistakesOfATypedMachine(t *testing.T) {
	for mistake, want := range map[string]string{
		"none":                 "<nil>",
		"is random once":       "rule machine-",
		"is infinite once":     "rule machine-snapshot",
		"is too large once":    "rule machine-size",
		"answers from a cache": "tally.Cache is 0",
		"changes when asked":   "rule machine-query",
		"is asked for a cache": "after JSON encoding and JSON decoding",
		panicsAtGarbage:        "an invalid command",
	} {
		t.Run(mistake, func(t *testing.T) {
			expectVerdict(t, simtest.Check(tallies(mistake), firstSeedWithJSON, firstSeedWithJSON), want)
		})
	}
}

func TestTheFirstSeedFindsAStateThatJSONWouldChangeForOneCommand(t *testing.T) {
	expectVerdict(t, simtest.Check(tallies("is not UTF-8 once"), 1, 1), "tally.Text is not UTF-8")
}

func TestLaterSeedsFindAStateThatJSONWouldChangeForOneCommand(t *testing.T) {
	subject := tallies("is not UTF-8 once")
	subject.Next = func(*simtest.Client) simtest.Operation { // A question would take a snapshot.
		return simtest.Operation{Command: []byte(`"is not UTF-8 once"`)}
	}
	expectVerdict(t, simtest.Check(subject, firstSeedWithJSON, 200), "tally.Text is not UTF-8")
}

// A decodeCounter is a typed state that counts how often any of its kind is decoded, as each Save and Load does.
type decodeCounter struct{}

var decodes atomic.Int64

func (*decodeCounter) Apply(int) (int, error)       { return 0, nil }
func (*decodeCounter) Query(int) (int, error)       { return 0, nil }
func (*decodeCounter) MarshalJSON() ([]byte, error) { return []byte("0"), nil }
func (*decodeCounter) UnmarshalJSON([]byte) error   { decodes.Add(1); return nil }

func TestATypedStateIsDecodedLessThanOnceForEachCommand(t *testing.T) {
	var commands atomic.Int64
	decodes.Store(0)
	err := simtest.Check(simtest.Subject{
		New: func() statemachine.Machine { return typed.New(new(decodeCounter)) },
		Next: func(*simtest.Client) simtest.Operation {
			commands.Add(1)
			return simtest.Operation{Command: []byte("0")}
		},
	}, firstSeedWithJSON, 15)
	if err != nil || decodes.Load() >= commands.Load() {
		t.Errorf("got %d decodings and %v, want fewer than the %d commands", decodes.Load(), err, commands.Load())
	}
}
