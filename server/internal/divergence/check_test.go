package divergence

import (
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

var threeVoters = raft.Configuration{Members: [raft.MaxMembers]raft.Member{{ID: 1}, {ID: 2}, {ID: 3}}, Voters: 0b111}

// checkOfServer1 has the zero digest at the indexes 1 to 10.
func checkOfServer1() *Check {
	c := &Check{Self: raft.Member{ID: 1}}
	for index := range raft.Index(10) {
		c.Record(IndexDigest{Index: index + 1})
	}
	return c
}

func from(id raft.ID, index raft.Index, d Digest) PeerDigest {
	return PeerDigest{From: raft.Member{ID: id}, IndexDigest: IndexDigest{Index: index, Digest: d}}
}

func TestAServerStopsOnlyIfAMajorityAgreesOnAnIncompatibleDigest(t *testing.T) {
	same, commands, responses, state := Digest{}, Digest{Commands: 1}, Digest{Responses: 1}, Digest{State: 1}
	both := func(d Digest) []PeerDigest { return []PeerDigest{from(2, 6, d), from(3, 6, d)} }
	for name, c := range map[string]struct {
		digests  []PeerDigest
		stable   bool
		disputed raft.Index
		stopsAt  string
	}{
		"the same":          {digests: both(same), stable: true},
		"commands":          {digests: both(commands), disputed: 6, stopsAt: "6"},
		"state":             {digests: both(state), disputed: 6, stopsAt: "6"},
		"responses":         {digests: both(responses)},
		"stable responses":  {digests: both(responses), stable: true, disputed: 6, stopsAt: "6"},
		"a stranger":        {digests: []PeerDigest{from(9, 6, state)}},
		"one peer twice":    {digests: []PeerDigest{from(2, 6, state), from(2, 6, state)}, disputed: 6},
		"two digests":       {digests: []PeerDigest{from(2, 6, state), from(3, 6, commands)}, disputed: 6},
		"two indexes":       {digests: []PeerDigest{from(2, 5, state), from(3, 6, state)}, disputed: 5},
		"confirmed":         {digests: []PeerDigest{from(2, 6, state), from(3, 6, same)}},
		"confirmed earlier": {digests: []PeerDigest{from(2, 6, state), from(3, 5, same)}, disputed: 6},
		"equal before": {
			digests:  []PeerDigest{from(3, 4, same), from(2, 6, state), from(3, 6, state)},
			disputed: 6, stopsAt: "6, and was the same at index 4",
		},
	} {
		check, do := checkOfServer1(), Effects{}
		check.StableResponses = c.stable
		for _, d := range c.digests {
			do = check.Receive(&d, &threeVoters)
		}
		var want error
		if c.stopsAt != "" {
			want = fmt.Errorf("server: %w at index %s. %s", ErrDiverged, c.stopsAt, howToReplace)
		}
		if fmt.Sprint(check.Err()) != fmt.Sprint(want) || do.StoreMajority != (want != nil) {
			t.Errorf("%s: got %v and %+v, want %v", name, check.Err(), do, want)
		}
		if check.Disputed != c.disputed {
			t.Errorf("%s: disputed: got %d, want %d", name, check.Disputed, c.disputed)
		}
	}
}

func TestARepeatedConflictIsAnsweredOnceAndTakesLimitedMemory(t *testing.T) {
	check, d, answers := checkOfServer1(), from(2, 4, Digest{State: 1}), 0
	for range 2 * maxConflicting {
		if check.Receive(&d, &threeVoters).Send.Index == 4 {
			answers++
		}
	}
	if answers != 1 || len(check.conflicting) != maxConflicting {
		t.Errorf("got %d answers and %d kept digests, want 1 and %d", answers, len(check.conflicting), maxConflicting)
	}
}

func TestANewDigestIsSentAtMostOnceASecond(t *testing.T) {
	check, start := new(Check), time.Unix(0, 0)
	for _, step := range []struct {
		at            time.Duration
		applied, want raft.Index
		deadline      time.Time
	}{
		{applied: 3, want: 3},
		{at: SendInterval - 1, applied: 4, deadline: start.Add(SendInterval)},
		{at: SendInterval, applied: 5, want: 5},
		{at: 3 * SendInterval, applied: 5},
		{at: 3 * SendInterval, applied: 6, want: 6},
	} {
		check.Record(IndexDigest{Index: step.applied})
		if got := check.NextToSend(start.Add(step.at)).Index; got != step.want || !check.Deadline().Equal(step.deadline) {
			t.Errorf("at %v: got %d until %v, want %d until %v", step.at, got, check.Deadline(), step.want, step.deadline)
		}
	}
}
