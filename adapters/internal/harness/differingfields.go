package harness

import (
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/simtest"
)

// differingFields returns the fields in which a machine differs from new ones that have only applied
// the same entries.
func (p *scriptRunner) differingFields(s *server) []string {
	if p.mode != inspecting {
		return nil
	}
	return simtest.DifferingFields(s.Value, p.freshMachineAt(s.index), p.freshMachineAt(s.index))
}

// fieldsAtFailure returns the fields that explain a wrong answer. Those that differed right
// after a restore come first, since later commands spread the difference.
func (p *scriptRunner) fieldsAtFailure(s *server) []string {
	if len(s.fields) > 0 {
		return s.fields
	}
	if s.restored != nil || s.reopened || p.script.lends || p.script.batches {
		return p.differingFields(s)
	}
	// The machine is not deterministic, so fields that differ between twins are the ones to name.
	want := p.reference.Value
	if p.reference.index != s.index {
		want = p.freshMachineAt(s.index)
	}
	fromStart := simtest.DifferingFields(p.freshMachineAt(0), p.freshMachineAt(0)) // such as a start time
	return slices.DeleteFunc(simtest.DifferingFields(s.Value, want), func(text string) bool {
		path, _, _ := strings.Cut(text, " ")
		return slices.ContainsFunc(fromStart, func(other string) bool { return strings.HasPrefix(other, path+" ") })
	})
}

// freshMachineAt returns a new machine that has applied the log up to an index, or nil.
func (p *scriptRunner) freshMachineAt(index uint64) any {
	calls := p.calls
	defer func() { p.calls = calls }()
	s := p.newServer(referenceName)
	if p.start(s) != nil || p.apply(s, index) != nil {
		return nil
	}
	return s.Value
}
