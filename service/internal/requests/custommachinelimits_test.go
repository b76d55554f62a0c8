package requests_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A paddingMachine answers a command or a question, which is a number, with so many bytes. It keeps no digest.
type paddingMachine struct{ statemachine.Machine }

func (p paddingMachine) Apply(_ raft.Index, command []byte) []byte { return p.Query(command) }

func (paddingMachine) Query(question []byte) []byte {
	bytes, _ := strconv.Atoi(string(question))
	return make([]byte, bytes)
}

func TestACustomMachinesRequestsAndResultsAreLimitedInLength(t *testing.T) {
	fixtures.WithCluster(t, 1, func(_ raft.ID, config *service.Config) {
		config.Machine = paddingMachine{kv.New(1)}
	}, func(c *fixtures.Cluster) {
		k := fixtures.RequestsOf(c.Services[1])
		opened, _ := k.OpenSession(c.Ctx, nil)
		sequence := uint64(0)
		apply := func(s *api.Session, command string) (int, error) {
			r, err := k.Apply(c.Ctx, &api.ApplyRequest{Command: []byte(command), Session: s})
			return len(r.GetResponse()), err
		}
		alone := func(command string) (int, error) { return apply(nil, command) }
		inASession := func(command string) (int, error) {
			sequence++
			return apply(&api.Session{Id: opened.GetId(), Sequence: sequence}, command)
		}
		query := func(question string) (int, error) {
			r, err := k.Query(c.Ctx, &api.QueryRequest{Question: []byte(question)})
			return len(r.GetAnswer()), err
		}
		check := func(ask func(string) (int, error), request string, bytes int, refusal string) {
			c.Helper()
			if got, err := ask(request); got != bytes || expect.ReasonAndText(err) != refusal {
				c.Errorf("got %d bytes and %q, want %d and %q", got, expect.ReasonAndText(err), bytes, refusal)
			}
		}
		for _, ask := range []func(string) (int, error){alone, inASession} {
			check(ask, "8192", 8192, "")
			check(ask, "8193", 0, "RESPONSE_TOO_LONG: the command was applied, but its response has more than 8192 bytes")
		}
		long := strings.Repeat("x", protocol.ValueBytesMax+1)
		check(alone, long, 0, "VALUE_TOO_LONG: a command has at most 1048576 bytes, not 1048577")
		check(query, long, 0, "VALUE_TOO_LONG: a question has at most 1048576 bytes, not 1048577")
		check(query, long[1:], 0, "")
		check(query, "1048576", 1048576, "")
		check(query, "1048577", 0, "RESPONSE_TOO_LONG: the answer has 1048577 bytes, and may have 1048576: ask for a part of it")
		c.Kill(1)
		if _, err := query("1"); !strings.HasPrefix(expect.ReasonAndText(err), protocol.Stopped) {
			c.Errorf("a stopped server: %v", err)
		}
	})
}

func TestAServerNamesItsKindOfMachineWhenItRefusesARequest(t *testing.T) {
	fixtures.WithServices(t, 2, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start(1)
		store := fixtures.RequestsOf(c.Services[1])
		program := fixtures.RequestsOf(fixtures.StartWith(c, 2, func(config *service.Config) { config.Machine = kv.New(1) }))
		if _, err := store.Query(c.Ctx,
			nil); expect.ReasonAndText(err) != "WRONG_MACHINE: this server runs the key-value store, not a program's own state machine" {
			c.Errorf("a query: %v", err)
		}
		if _, err := program.Get(c.Ctx,
			nil); expect.ReasonAndText(err) != "WRONG_MACHINE: this server runs a program's own state machine, not the key-value store" {
			c.Errorf("a get: %v", err)
		}
	})
}

func TestTheDigestOfACustomMachineIsItsOwnOrZero(t *testing.T) {
	program := kv.New(1)
	program.Apply(1, samples.DirectPut("key")[1:])
	with, without := hosting.ProgramOf(program), hosting.ProgramOf(paddingMachine{program})
	if with.Digest() != program.Digest() || with.Digest() == 0 || without.Digest() != 0 {
		t.Errorf("got %x and %x, and the program has %x", with.Digest(), without.Digest(), program.Digest())
	}
}
