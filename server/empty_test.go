package server

import (
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
)

func TestAServerWithoutAClusterRefusesRequests(t *testing.T) {
	t.Parallel()
	s, err := New(inMemory(new(Config)), &register.Machine{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(t.Context())
	over := make(chan error, 1)
	calls := s.Calls(func(calls []*Call) { over <- calls[0].Err })
	for what, ask := range map[string]func() error{
		"a command": func() error {
			_, err := s.Propose(t.Context(), []byte("command"))
			return err
		},
		"a command among many": func() error {
			calls.Start([]*Call{{Command: []byte("command")}})
			return <-over
		},
		"an address": func() error { return s.Introduce(t.Context(), 2, "127.0.0.1:1", "") },
		"a read":     func() error { return s.Read(t.Context(), raft.Linearizable, func() {}) },
	} {
		if refused, is := errors.AsType[*Error](ask()); !is || refused.Code != raft.EmptyStore || refused.Unknown {
			t.Errorf("%s: %v", what, refused)
		}
	}
}
