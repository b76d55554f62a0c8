package service

import (
	"strconv"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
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

// An overwritingMachine clears each command.
type overwritingMachine struct{ statemachine.Machine }

func (overwritingMachine) Apply(_ raft.Index, command []byte) []byte {
	clear(command)
	return nil
}

func TestACustomMachineCannotChangeTheBytesOfTheLog(t *testing.T) {
	entry := []byte{directCommand, 7}
	if newCustomMachine(overwritingMachine{kv.New(1)}).Apply(1, entry); entry[1] != 7 {
		t.Errorf("the entry has become %v", entry)
	}
}

func TestACustomMachinesRequestsAndResultsAreLimitedInLength(t *testing.T) {
	WithCluster(t, 1, func(_ raft.ID, config *Config) { config.Machine = paddingMachine{kv.New(1)} }, func(c *VirtualCluster) {
		k := c.Services[1].cluster.host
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
		expect := func(ask func(string) (int, error), request string, bytes int, refusal string) {
			c.Helper()
			if got, err := ask(request); got != bytes || reasonAndText(err) != refusal {
				c.Errorf("got %d bytes and %q, want %d and %q", got, reasonAndText(err), bytes, refusal)
			}
		}
		for _, ask := range []func(string) (int, error){alone, inASession} {
			expect(ask, "8192", 8192, "")
			expect(ask, "8193", 0, "RESPONSE_TOO_LONG: the command was applied, but its response has more than 8192 bytes")
		}
		long := strings.Repeat("x", protocol.ValueBytesMax+1)
		expect(alone, long, 0, "VALUE_TOO_LONG: a command has at most 1048576 bytes, not 1048577")
		expect(query, long, 0, "VALUE_TOO_LONG: a question has at most 1048576 bytes, not 1048577")
		expect(query, long[1:], 0, "")
		expect(query, "1048576", 1048576, "")
		expect(query, "1048577", 0, "RESPONSE_TOO_LONG: the answer has 1048577 bytes, and may have 1048576: ask for a part of it")
		c.Kill(1)
		if _, err := query("1"); !strings.HasPrefix(reasonAndText(err), protocol.Stopped) {
			c.Errorf("a stopped server: %v", err)
		}
	})
}

func TestAServerNamesItsKindOfMachineWhenItRefusesARequest(t *testing.T) {
	store, program := unreplicatedStore(1), &host{machine: &customMachine{}}
	program.clusterID.Store(7)
	if _, err := store.Query(t.Context(), nil); reasonAndText(err) != "WRONG_MACHINE: this server runs the key-value store, not a program's own state machine" {
		t.Errorf("a query: %v", err)
	}
	if _, err := program.Get(t.Context(), nil); reasonAndText(err) != "WRONG_MACHINE: this server runs a program's own state machine, not the key-value store" {
		t.Errorf("a get: %v", err)
	}
}

func TestTheDigestOfACustomMachineIsItsOwnOrZero(t *testing.T) {
	program := kv.New(1)
	program.Apply(1, directPut("key")[1:])
	with, without := hosting.ProgramOf(program), hosting.ProgramOf(paddingMachine{program})
	if with.Digest() != program.Digest() || with.Digest() == 0 || without.Digest() != 0 {
		t.Errorf("got %x and %x, and the program has %x", with.Digest(), without.Digest(), program.Digest())
	}
}
