package simtest

import (
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// fieldsMax is the most fields that a failure report names.
const fieldsMax = 3

// failNamingFields ends the run because two state machines differ, and adds the fields that may be the cause to the
// report.
func (v *subjectRun) failNamingFields(rule, what string) {
	if !v.failed {
		v.fail(rule, what+v.suspectFields())
	}
}

// suspectFields returns a sentence about the fields that Save and Load lose. If there are none, the sentence names the
// fields that differ between two state machines with the same log. It replays the log on new state machines, because
// every state machine of the run may already have loaded a snapshot.
func (v *subjectRun) suspectFields() (sentence string) {
	// After a panic, the failure is reported without any fields.
	defer func() { _ = recover() }()
	original, twin, restored := v.replayLog(), v.replayLog(), v.subject.New()
	state := make([]byte, original.SnapshotBytes())
	restored.Load(state[:original.Save(state)])
	start, fields := " After Save and Load, ", DifferingFields(restored, original, twin)
	if len(fields) == 0 {
		start, fields = " On a second machine with the same log, ", DifferingFields(twin, original)
	}
	if len(fields) == 0 {
		return ""
	}
	return start + strings.Join(fields[:min(len(fields), fieldsMax)], ", and ") + "."
}

// replayLog returns a new state machine that has applied the run's commands.
func (v *subjectRun) replayLog() statemachine.Machine {
	m := v.subject.New()
	for index, s := range v.applied {
		if s.server != 0 {
			m.Apply(raft.Index(index), slices.Clone(s.command))
		}
	}
	return m
}
