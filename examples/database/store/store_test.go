package store

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestDataAndRecordsStayTogetherThroughPowerCuts(t *testing.T) {
	simtest.CutPower(t, simtest.Database[*Store]{
		Open:    Open,
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "%d=%d", r.IntN(2), r.Int()) },
		Read:    func(s *Store) string { return fmt.Sprintf("%s %s", s.Query([]byte("0")), s.Query([]byte("1"))) },
	})
}

func TestServersAgreeWhereverTheyCommit(t *testing.T) {
	err := simtest.Check(simtest.Subject{
		New: func() statemachine.Machine {
			s, err := Open(t.TempDir())
			if err != nil {
				panic(err)
			}
			s.db.NoSync = true
			return statemachine.Declared{Machine: statemachine.Adapt(s), Database: s}
		},
		Next: func(c *simtest.Client) simtest.Operation {
			if c.Draw(3) == 0 {
				return simtest.Operation{Question: fmt.Append(nil, c.Draw(4))}
			}
			return simtest.Operation{Command: fmt.Appendf(nil, "%d=%d", c.Draw(4), c.Draw(1000))}
		},
	}, 1, 10)
	if err != nil {
		t.Error(err)
	}
}
