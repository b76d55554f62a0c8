package embedded_test

import (
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/raft"
)

func TestAnIdleBoardIsPolledForItsDeadlinesAndFramesOnly(t *testing.T) {
	const hour = 3600 * 1000 * millisecond
	var boards []*board
	c := lockstep.New(5, 1, func(c *lockstep.Cluster, number int, seed uint64) lockstep.Server {
		boards = append(boards, newBoard(c, number, seed))
		return boards[number-1]
	})
	if err := errors.Join(c.Found(5), c.Until(10*1000*millisecond)); err != nil {
		t.Fatal(err)
	}
	leader := 0 // there is one by now
	for _, b := range boards {
		b.polls = 0
		if b.core.Role() == raft.Leader {
			leader = b.number
		}
	}
	if err := c.Until(c.Now() + hour); err != nil {
		t.Fatal(err)
	}
	// A round of heartbeats wakes the leader once for its deadline and four times for
	// the answers, and each of the others once for the heartbeat. Nothing else happens.
	heartbeats := int(hour / settings.Heartbeat)
	for _, b := range boards {
		most := heartbeats
		if b.number == leader {
			most = 5 * heartbeats
		}
		t.Logf("board %d was polled %d times in an hour", b.number, b.polls)
		if b.polls > most+most/1000 || b.polls < most-most/1000 {
			t.Errorf("board %d was polled %d times in an hour, not %d", b.number, b.polls, most)
		}
		if b.core.Term() != 1 {
			t.Errorf("board %d is in term %d: there was more than one election", b.number, b.core.Term())
		}
	}
}
