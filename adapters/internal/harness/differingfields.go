package harness

import (
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/simtest"
)

// differingFields describes the fields in which a server's state machine differs from new state machines that have only
// applied the same entries. It returns nil unless the mode is inspecting.
func (p *scriptRunner) differingFields(s *server) []string {
	if p.mode != inspecting {
		return nil
	}
	return simtest.DifferingFields(s.Value, p.freshMachineAt(s.index), p.freshMachineAt(s.index))
}

// fieldsAtFailure returns the fields that explain a wrong result. It prefers the fields that differed right after a
// restore, because later commands spread the difference to other fields.
func (p *scriptRunner) fieldsAtFailure(s *server) []string {
	if len(s.fields) > 0 {
		return s.fields
	}
	if s.restored != nil || s.reopened || p.script.lends || p.script.batches {
		return p.differingFields(s)
	}
	// The state machine is nondeterministic, so the report must name the fields that differ between twins.
	want := p.reference.Value
	if p.reference.index != s.index {
		want = p.freshMachineAt(s.index)
	}
	// Fields that differ even before the first command, such as a start time, are left out.
	fromStart := simtest.DifferingFields(p.freshMachineAt(0), p.freshMachineAt(0))
	return slices.DeleteFunc(simtest.DifferingFields(s.Value, want), func(text string) bool {
		path, _, _ := strings.Cut(text, " ")
		return slices.ContainsFunc(fromStart, func(other string) bool { return strings.HasPrefix(other, path+" ") })
	})
}

// freshMachineAt returns a new state machine that has applied the log up to an index, or nil if that fails.
func (p *scriptRunner) freshMachineAt(index uint64) any {
	calls := p.calls
	defer func() { p.calls = calls }()
	s := p.newServer(referenceName)
	if p.start(s) != nil || p.apply(s, index) != nil {
		return nil
	}
	return s.Value
}
