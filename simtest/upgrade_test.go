package simtest

import (
	"fmt"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A resettingCounter knows the command "reset" since version 2.
type resettingCounter struct {
	count               int
	version, resetNeeds uint32
}

func (*resettingCounter) Query([]byte) []byte { return nil }

func (c *resettingCounter) Snapshot() (func(io.Writer) error, func(), error) {
	return (&fileCounter{count: c.count}).Snapshot()
}

func (c *resettingCounter) Restore(from io.Reader) error {
	_, err := fmt.Fscan(from, &c.count)
	return err
}

func (c *resettingCounter) Apply(_ raft.Index, command []byte) []byte {
	if c.count++; string(command) == "reset" && c.version == 2 {
		c.count = 0
	}
	return nil
}

func (c *resettingCounter) Version() uint32 { return c.version }

func (c *resettingCounter) Needs(command []byte) uint32 {
	if string(command) == "reset" {
		return c.resetNeeds
	}
	return 1
}

func TestAnUpgradeFailsUnlessBothVersionsHoldTheNewCommandBack(t *testing.T) {
	for needs, want := range map[[2]uint32]string{{2, 2}: "", {1, 2}: upgradeRule, {2, 1}: upgradeRule} {
		version := func(n uint32) func() statemachine.Machine {
			return func() statemachine.Machine {
				return statemachine.Adapt(&resettingCounter{version: n, resetNeeds: needs[n-1]})
			}
		}
		s := Subject{Old: version(1), New: version(2), Next: func(c *Client) Operation {
			return Operation{Command: []byte([]string{"add", "reset"}[c.Draw(2)])}
		}}.withDefaults()
		got := ""
		for seed := range uint64(5) {
			if failure := s.try(seed).Failure; failure != nil {
				got = failure.Rule
			}
		}
		if got != want {
			t.Errorf("needs %v: got %q, want %q", needs, got, want)
		}
	}
}
