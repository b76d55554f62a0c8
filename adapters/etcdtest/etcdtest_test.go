package etcdtest_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/adapters/etcdtest"
	"github.com/driftless-raft/driftless/adapters/internal/reporttest"
)

func TestMain(m *testing.M) { reporttest.Main(m) }

type fault int

const (
	none fault = iota
	forgetsField
	forgetsIndex
	decodesEmptyEntry
)

// A queue numbers jobs and keeps the last three, as the bytes that it was given.
type queue struct {
	Jobs    [][]byte
	Next    int
	Saved   time.Time
	applied uint64
	fault   fault
}

func newQueue(f fault) *queue {
	if reporttest.Repaired {
		f = none
	}
	return &queue{fault: f}
}

func (q *queue) Apply(index uint64, data []byte) any {
	q.applied = index
	if len(data) == 0 && q.fault != decodesEmptyEntry {
		return nil
	}
	_ = data[0]
	q.Jobs = append(q.Jobs[max(len(q.Jobs)-2, 0):], data)
	q.Next++
	return q.Next
}

func (q *queue) Snapshot() ([]byte, error) {
	saved := queue{Jobs: q.Jobs, Next: q.Next, Saved: time.Now()}
	if q.fault == forgetsField {
		saved.Next = 0
	}
	return json.Marshal(saved)
}

func (q *queue) Restore(index uint64, data []byte) error {
	*q = queue{fault: q.fault}
	if q.fault != forgetsIndex {
		q.applied = index
	}
	return json.Unmarshal(data, q)
}

func testOf(newQueue func() *queue) func(testing.TB) {
	return func(t testing.TB) {
		etcdtest.Run(t, etcdtest.Subject[*queue]{
			New:     newQueue,
			Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "job %d", r.IntN(10)) },
			Read:    func(q *queue) any { return []any{q.Jobs, q.applied} },
		})
	}
}

func TestWhatIsLegalPasses(t *testing.T) {
	t.Parallel()
	testOf(func() *queue { return newQueue(none) })(t)
}

func TestEveryFaultIsFound(t *testing.T) {
	t.Parallel()
	reporttest.ExpectFound(t, []reporttest.Fault{
		{Name: "a field not saved", Run: testOf(func() *queue { return newQueue(forgetsField) }), Says: `queue.Next is 0 instead of 1`},
		{Name: "the index not restored", Run: testOf(func() *queue { return newQueue(forgetsIndex) }), Says: `queue.applied is 0 instead of 1`},
		{
			Name: "an empty entry decoded", Run: testOf(func() *queue { return newQueue(decodesEmptyEntry) }),
			Says: `Apply got an entry that is not a command, and panicked`,
		},
	})
}
