//go:build unix

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// added is an entry in which a session adds 5 to register 3, and what that came to.
func added(index, sequence uint64, value uint64) string {
	var command [session.HeaderBytes + register.CommandBytes]byte
	n := session.PutCommand(command[:], 1, sequence, register.PutAdd(command[session.HeaderBytes:], 3, 5))
	response := []byte{byte(session.Done), byte(register.Done), byte(value), 0, 0, 0, 0, 0, 0, 0}
	return fmt.Sprintf("%d %x %x", index, command[:n], response)
}

// work with a history of one session that has added 5 to register 3 twice.
func addedTwice(t *testing.T, applied ...string) *workload {
	t.Helper()
	w := &workload{appliedLog: appliedLog{entries: map[uint64]entry{1: {"1 01 01", 1}}, last: 1}}
	for _, text := range applied {
		w.appliedLog.last++
		w.appliedLog.entries[w.appliedLog.last] = entry{text, 1}
	}
	for sequence := uint64(1); sequence <= 2; sequence++ {
		o := &operation{register: 3, session: 1, sequence: sequence}
		o.Input = linearizability.RegisterInput{Kind: linearizability.Add, Value: 5}
		w.history.invoke(o)
		w.history.returned(o, &linearizability.RegisterOutput{Value: 5 * sequence})
	}
	return w
}

func TestTheJudgeFindsWhatWasLostOrDoneTwice(t *testing.T) {
	for _, c := range []struct {
		name, finding string
		applied       []string
	}{
		{"all is well", "", []string{added(2, 1, 5), added(3, 2, 10)}},
		{"a command came twice and was done once", "", []string{added(2, 1, 5), added(3, 1, 5), added(4, 2, 10)}},
		{"a command was done twice", "was answered", []string{added(2, 1, 5), added(3, 1, 10), added(4, 2, 15)}},
		{"an acknowledged command was lost", "no server has applied", []string{added(2, 1, 5)}},
		{"a command did something else", "held 5 before", []string{added(2, 1, 5), added(3, 2, 11)}},
	} {
		err := addedTwice(t, c.applied...).check()
		if c.finding == "" && err != nil || c.finding != "" && (err == nil || !strings.Contains(err.Error(), c.finding)) {
			t.Errorf("%s: the judge finds %v", c.name, err)
		}
	}
}

func TestTheJudgeFindsAHistoryThatNoOrderExplains(t *testing.T) {
	w := addedTwice(t, added(2, 1, 5), added(3, 2, 10))
	stale := &operation{register: 3}
	w.history.invoke(stale)
	w.history.returned(stale, &linearizability.RegisterOutput{Value: 5})
	if err := w.check(); err == nil || !strings.Contains(err.Error(), "register 3: no order") {
		t.Errorf("a read that has missed an acknowledged command is explained: %v", err)
	}
}

func TestARefusalLeadsAClientToTheLeader(t *testing.T) {
	c := &client{fleet: &fleet{boards: make([]*board, 5)}}
	c.redirect("refused not the leader, 4 leads")
	if c.at != 3 {
		t.Errorf("the client asks board %d, not 4", c.at+1)
	}
}

func TestABoardWithoutPowerIsNotAsked(t *testing.T) {
	f := &fleet{boards: []*board{{number: 1}}}
	l := appliedLog{fleet: f, cursors: make([]cursor, 1)}
	if err := l.read(context.Background(), 0); err != nil {
		t.Error(err)
	}
}
