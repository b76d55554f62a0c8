package server

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

func TestDriftComparesTheFastestHeartbeatsOfTwoMinutesOfOneLeadership(t *testing.T) {
	beat := func(d *clockDrift, leader raft.ID, term raft.Term, second, aheadMs int64) {
		m := raft.Message{From: raft.Member{ID: leader}, Term: term, Stamp: raft.Instant(second * 1e9)}
		d.addHeartbeat(&m, time.Unix(second, 0), m.Stamp+raft.Instant(aheadMs*1e6))
	}
	var d clockDrift
	for _, one := range [][2]int64{{0, 9}, {10, 5}, {20, 5}, {59, 7}, {60, 50}, {110, 30}, {119, 40}} {
		if beat(&d, 2, 3, one[0], one[1]); d.known {
			t.Fatalf("after %d s the drift is known: %v", one[0], d.ratio)
		}
	}
	if beat(&d, 2, 3, 120, 0); !d.known || d.ratio != 250e-6 {
		t.Errorf("25 ms in 100 s: known %t, ratio %v", d.known, d.ratio)
	}
	for _, other := range []role{{leader: 1, term: 3}, {leader: 2, term: 4}, {leader: 2, term: 2}} {
		next := d
		if beat(&next, other.leader, other.term, 121, 0); next.known {
			t.Errorf("the drift is still known for %+v", other)
		}
	}
}
