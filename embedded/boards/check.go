//go:build unix

package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/linearizability"
)

// check verifies that the clients' history is linearizable and matches the
// applied entries.
func (w *workload) check() error {
	histories := make([][]linearizability.RegisterOperation, register.Registers)
	for _, o := range w.history.operations {
		histories[o.register] = append(histories[o.register], o.RegisterOperation)
	}
	for number, history := range histories {
		switch report := linearizability.Check(&linearizability.Register, history); report.Verdict {
		case linearizability.Violated:
			return verdict.FindingError(fmt.Sprintf("register %d: %s", number, report.Sentence))
		case linearizability.Undecided:
			return verdict.FindingError(fmt.Sprintf("register %d: the search for an order of %d operations was given up", number, len(history)))
		case linearizability.Linearizable:
		}
	}
	if w.appliedLog.unreadEntries() > 0 {
		return nil // only the clients' history can be checked
	}
	return w.appliedLog.check(w.history.operations)
}

// compareRegisters checks that all boards hold the same register values.
func (f *fleet) compareRegisters(ctx context.Context) error {
	var first string
	for i, b := range f.boards {
		var values strings.Builder
		for number := range uint8(register.Registers) {
			var question [register.CommandBytes]byte
			n := register.PutRead(question[:], number)
			answer, err := f.execute(ctx, b, fmt.Sprintf("read stale %x", question[:n]))
			if err != nil {
				return err
			}
			fmt.Fprintf(&values, "%s\n", answer)
		}
		if i == 0 {
			first = values.String()
		} else if values.String() != first {
			return verdict.FindingError(fmt.Sprintf("the registers of %v hold\n%sand those of %v\n%s", f.boards[0], first, b, values.String()))
		}
	}
	return nil
}
