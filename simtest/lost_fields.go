package simtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// fieldsMax is the most fields that a failure report names.
const fieldsMax = 3

// replaysMax is how often the log is replayed to find a nondeterministic field. Many replays are needed because
// iteration over a small map usually yields the same order.
const replaysMax = 40

// failNamingFields ends the run because two state machines differ, and adds the fields that may be the cause to the
// report.
func (r *subjectRun) failNamingFields(rule, what string) {
	if !r.failed {
		r.fail(rule, what+r.suspectFields())
	}
}

// suspectFields returns a sentence about the fields that a snapshot loses. If there are none, the sentence names the
// fields that differ between two state machines with the same log. It replays the log on new state machines, because
// every state machine of the run may already have loaded a snapshot.
func (r *subjectRun) suspectFields() (sentence string) {
	// After a panic, the failure is reported without any fields.
	defer func() { _ = recover() }()
	original := r.replayLog()
	twin := r.replayLog()
	restored := r.subject.New()
	state := make([]byte, original.SnapshotBytes())
	restored.Load(state[:original.Save(state)])
	start := fmt.Sprintf(" After %s and %s, ", r.names.save, r.names.load)
	fields := DifferingFields(restored, original, twin)
	if len(fields) == 0 {
		start = " On a second machine with the same log, "
		fields = r.varyingFields(original)
	}
	if len(fields) == 0 {
		return ""
	}
	return start + strings.Join(fields[:min(len(fields), fieldsMax)], ", and ") + "."
}

// varyingFields returns the fields in which other state machines with the same log differ from original.
func (r *subjectRun) varyingFields(original statemachine.Machine) []string {
	for range replaysMax {
		if fields := DifferingFields(r.replayLog(), original); len(fields) > 0 {
			return fields
		}
	}
	// The replays may all agree because they read the same time from a coarse clock. The shadow applied the commands at
	// an earlier time, so it can still differ.
	return DifferingFields(r.shadow, original)
}

// replayLog returns a new state machine that has applied the run's commands.
func (r *subjectRun) replayLog() statemachine.Machine {
	m := r.subject.New()
	for index, s := range r.applied {
		if s.server != 0 {
			m.Apply(raft.Index(index), slices.Clone(s.command))
		}
	}
	return m
}
