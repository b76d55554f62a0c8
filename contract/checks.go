package contract

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// An appliedLog merges the applied entries that all servers report.
type appliedLog struct {
	entries map[uint64]Applied
	lowest  uint64
	highest uint64
}

// observe checks the invariants on every running server.
func (s *scenarioRun) observe() {
	for server, view := range s.servers {
		if !view.up || view.paused {
			continue
		}
		if status, ok := s.status(server); ok && (status.Role != Stopped || !view.oldDisk) {
			s.checkStatus(server, view, &status)
			s.collectApplied(server, view)
		}
	}
}

// checkStatus checks that a server's term and commit index never decrease while it runs, that it remembers every term
// that it led, and that it applies only committed entries. It also checks that each term has at most one leader
// (Election Safety).
func (s *scenarioRun) checkStatus(server int, view *serverView, status *Status) {
	if status.Member != s.member(server) {
		s.fail("server %d identifies itself as %v", server, status.Member)
	}
	if status.Term < view.term {
		s.fail("server %d went back from term %d to %d", server, view.term, status.Term)
	}
	if status.Commit < view.commit {
		s.fail("server %d went back from commit index %d to %d", server, view.commit, status.Commit)
	}
	if status.Applied > status.Commit {
		s.fail("server %d has applied %d, but knows only %d to be committed", server, status.Applied, status.Commit)
	}
	view.term = status.Term
	view.commit = status.Commit
	switch status.Role {
	case Stopped:
		s.fail("server %d has stopped", server)
	case Leader:
		if other, led := s.leaders[status.Term]; led && other != status.Member {
			s.fail("%v and %v both lead in term %d", other, status.Member, status.Term)
		}
		s.leaders[status.Term] = status.Member
		view.ledTerm = status.Term
	case Follower, Candidate:
	}
}

// collectApplied records a server's applied entries, and checks that no other server applied a
// different entry at the same index (State Machine Safety).
func (s *scenarioRun) collectApplied(server int, view *serverView) {
	list, err := s.cluster.Applied(server, view.collected)
	if err != nil {
		return
	}
	r := &s.applied
	for i := range list {
		a := list[i]
		if a.Index <= view.collected {
			s.fail("server %d applied entry %d after %d", server, a.Index, view.collected)
		}
		view.collected = a.Index
		if known, ok := r.entries[a.Index]; ok {
			if !bytes.Equal(known.Command, a.Command) || !bytes.Equal(known.Response, a.Response) {
				s.fail("server %d applied at index %d: %v; another server: %v", server, a.Index, a, known)
			}
			continue
		}
		r.entries[a.Index] = a
		r.highest = max(r.highest, a.Index)
		if r.lowest == 0 || a.Index < r.lowest {
			r.lowest = a.Index
		}
	}
}

// String shows a command and its response.
func (a Applied) String() string {
	if a.Command == nil {
		return "no command"
	}
	return fmt.Sprintf("command % x with response % x", a.Command, a.Response)
}

// healAndConverge ends all faults, and waits until there is a leader and all members have applied
// the same entries.
func (s *scenarioRun) healAndConverge() {
	s.heal()
	if s.disturbed {
		s.disturb(Disturbance{})
	}
	for server, view := range s.servers {
		switch {
		case server == 0:
			continue
		case !view.up:
			s.restart(server)
		case view.paused:
			s.resume(server)
		}
		if view.diskHeld {
			s.releaseDisk(server)
		}
	}
	s.awaitLeader()
	s.client().add(register.Registers-1, 1) // also commits the entries of earlier terms
	s.await("all members have applied the same", 60*ElectionTimeout, s.converged)
}

// converged reports whether all members have applied the leader's whole log.
func (s *scenarioRun) converged() bool {
	leader, ok := s.status(s.leader(s.all()...))
	if !ok || leader.Commit != leader.Last || !leader.Settled {
		return false
	}
	for _, m := range slices.Concat(leader.Voters, leader.Learners) {
		if status, ok := s.status(m.Server); !ok || status.Member != m || status.Applied != leader.Commit {
			return false
		}
	}
	return true
}

// verify checks the clients' history against the log, once the cluster has converged.
func (s *scenarioRun) verify() {
	s.observe()
	machine := NewMachine()
	effects := s.replay(machine)
	for _, a := range s.history.ops {
		if !a.read {
			s.verifyCommand(a, effects)
		}
	}
	s.verifyRegisters(machine)
	s.verifyReads(effects)
}

// A firstApplication records the index at which a command was first applied, and its answer. Retries may appear later
// in the log.
type firstApplication struct {
	index  uint64
	answer answer
}

// replay applies the recorded log to a new state machine, and returns the first application of every command. It fails
// the scenario if a response differs, or if a command took effect that no client has issued.
func (s *scenarioRun) replay(machine statemachine.Machine) map[commandID]firstApplication {
	effects := map[commandID]firstApplication{}
	given := map[string]bool{}
	for _, a := range s.history.ops {
		if !a.read {
			given[string(a.command.encode())] = true
		}
	}
	r := &s.applied
	for index := r.lowest; index <= r.highest; index++ {
		a, known := r.entries[index]
		if !known {
			s.fail("no server has reported entry %d, though %d to %d were applied", index, r.lowest, r.highest)
		}
		if a.Command == nil {
			continue
		}
		if response := machine.Apply(raft.Index(index), a.Command); !bytes.Equal(response, a.Response) {
			s.fail("% x at index %d was answered % x, and must be % x", a.Command, index, a.Response, response)
		}
		number, sequence, _, _ := session.ParseCommand(a.Command)
		result, done := parseResponse(a.Response)
		if done && !given[string(a.Command)] {
			s.fail("% x took effect at index %d, but is no client's command", a.Command, index)
		}
		if _, again := effects[commandID{number, sequence}]; done && !again {
			effects[commandID{number, sequence}] = firstApplication{index: index, answer: result}
		}
	}
	return effects
}

// verifyCommand checks that an acknowledged command was applied with the answer that the client saw, and that a refused
// or unsent command was not applied.
func (s *scenarioRun) verifyCommand(o *operation, effects map[commandID]firstApplication) {
	e, happened := effects[o.command.commandID]
	switch {
	case o.done && !happened:
		s.fail("%v was acknowledged, but is in no log", &o.command)
	case o.done && o.answer != e.answer:
		s.fail("%v was answered %+v, but resulted in %+v at index %d", &o.command, o.answer, e.answer, e.index)
	case o.refused && happened:
		s.fail("%v was refused, but is applied at index %d", &o.command, e.index)
	case !o.sent && happened:
		s.fail("%v is applied at index %d, but was never sent", &o.command, e.index)
	}
}

// verifyRegisters checks that every member's registers match the replayed log, so each command
// took effect exactly once everywhere.
func (s *scenarioRun) verifyRegisters(machine statemachine.Machine) {
	leader, _ := s.status(s.leader(s.all()...))
	for _, m := range slices.Concat(leader.Voters, leader.Learners) {
		for of := range register.Registers {
			reply := s.ask(m.Server, Request{Kind: Read, Body: readQuery(of), Mode: Stale})
			if want := machine.Query(readQuery(of)); reply.Outcome != Done || !bytes.Equal(reply.Body, want) {
				s.fail("register %d of server %d holds % x (%s), but replaying the log gives % x",
					of, m.Server, reply.Body, reply.Text, want)
			}
		}
	}
}

// verifyReads checks that every register's history is linearizable, and that every stale read returned a value that the
// register held at some time.
func (s *scenarioRun) verifyReads(effects map[commandID]firstApplication) {
	for of := range register.Registers {
		var ops []*operation
		held := []uint64{0}
		for _, a := range s.history.ops {
			e, happened := effects[a.command.commandID]
			switch {
			case a.command.register != of:
			case a.read && a.done && a.mode != Stale, !a.read && happened:
				ops = append(ops, a)
			}
			if a.command.register == of && !a.read && happened {
				held = append(held, e.answer.value)
			}
		}
		if !linearizable(ops) {
			s.fail("the history of register %d is not linearizable:\n%s", of, formatOperations(ops))
		}
		for _, a := range s.history.ops {
			if a.read && a.done && a.mode == Stale && a.command.register == of && !slices.Contains(held, a.answer.value) {
				s.fail("a stale read saw %d in register %d, which never held it", a.answer.value, of)
			}
		}
	}
}

// formatOperations lists operations for a failure report.
func formatOperations(ops []*operation) string {
	var text strings.Builder
	for _, a := range ops {
		what := a.command.String()
		if a.read {
			what = fmt.Sprintf("a read by session %d", a.command.session)
		}
		ended := "no answer"
		if a.done {
			ended = fmt.Sprintf("%d, answer %d", a.returned, a.answer.value)
		}
		fmt.Fprintf(&text, "  %d to %s: %s\n", a.invoked, ended, what)
	}
	return text.String()
}
