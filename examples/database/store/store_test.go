package store

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/driftless-raft/driftless/simtest"
)

func TestDataAndRecordsStayTogetherThroughPowerCuts(t *testing.T) {
	simtest.CutPower(t, simtest.Database[*Store]{
		Open:    Open,
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "%d=%d", r.IntN(2), r.Int()) },
		Read:    func(s *Store) string { return fmt.Sprintf("%s %s", s.Query([]byte("0")), s.Query([]byte("1"))) },
	})
}
