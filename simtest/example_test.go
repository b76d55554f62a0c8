package simtest_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

// Clients move marbles between two jars in ten simulated clusters with faults, and the test checks that no marble is
// lost. In a real test, call Run with the testing.T instead of Check.
func Example() {
	err := simtest.Check(simtest.Subject{
		New: func() statemachine.Machine { return &jars{5, 5} },
		Next: func(c *simtest.Client) simtest.Operation {
			return simtest.Operation{Command: []byte{byte(c.Draw(2))}}
		},
		Check: func(m statemachine.Machine) error {
			if j := m.(*jars); j[0]+j[1] != 10 {
				return fmt.Errorf("there are %d marbles, and were 10", j[0]+j[1])
			}
			return nil
		},
	}, 1, 10)
	fmt.Println(err)
	// Output: <nil>
}

// jars is a state machine with two jars of marbles. A command names the jar from which one marble moves to the other
// jar.
type jars [2]byte

func (j *jars) Apply(_ raft.Index, command []byte) []byte {
	if len(command) == 1 && command[0] < 2 && j[command[0]] > 0 {
		j[command[0]]--
		j[1-command[0]]++
	}
	return j[:]
}

func (j *jars) Query([]byte) []byte { return j[:] }

func (*jars) SnapshotBytes() int { return 2 }

func (j *jars) Save(into []byte) int {
	if len(into) < 2 {
		return 0
	}
	return copy(into, j[:])
}

func (j *jars) Load(from []byte) statemachine.Damage {
	if len(from) != 2 {
		return statemachine.Truncated
	}
	*j = jars(from)
	return statemachine.Intact
}
