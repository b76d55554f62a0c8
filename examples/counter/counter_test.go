package main

import (
	"encoding/binary"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

// This test runs the same state machine as main.go, but in simulated clusters with injected faults.
func TestEveryCountIsOneMoreWhateverFails(t *testing.T) {
	model := linearizability.Specification[uint64, string, string]{
		Step: func(before uint64, input, output string) (uint64, bool) {
			after := before
			if input == "add" {
				after++
			}
			return after, output == string(binary.LittleEndian.AppendUint64(nil, after))
		},
		Effect: func(before uint64, _ string) uint64 { return before + 1 },
	}
	simtest.Run(t, simtest.Subject{
		New: func() statemachine.Machine { return new(counter) },
		Next: func(c *simtest.Client) simtest.Operation {
			if c.Draw(3) == 0 {
				return simtest.Operation{Question: []byte("value")}
			}
			return simtest.Operation{Command: []byte("add")}
		},
		History: simtest.Linearizable(&model, func(o *simtest.Operation) (object, input, output string, ok bool) {
			return "", string(o.Command) + string(o.Question), string(o.Response), true
		}),
	})
}

func TestFoundIsAnAliasOfBootstrap(t *testing.T) {
	want := options{id: 2, clusterID: 4711, directory: "counter-2"}
	for _, name := range []string{"-bootstrap", "-found"} {
		if got := parseFlags([]string{"-id", "2", name, "4711"}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestAPutIsRefusedSinceItDoesNotCount(t *testing.T) {
	response := httptest.NewRecorder()
	new(handler).ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/", nil))
	if response.Code != http.StatusMethodNotAllowed {
		t.Errorf("got %d", response.Code)
	}
}
