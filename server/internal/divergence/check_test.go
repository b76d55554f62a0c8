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
		if fmt.Sprint(check.Err()) != fmt.Sprint(want) || (do.StoreMajority.Index != 0) != (want != nil) {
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

func TestResponsesCountOnlyIfTheSameBuildHasComputedThemSinceTheSameEntry(t *testing.T) {
	for name, c := range map[string]struct {
		recent Recent
		stops  bool
	}{
		"the same build":       {Recent{Build: 1, Since: 1, Responses: 1}, true},
		"a later start":        {Recent{Build: 1, Since: 4, Responses: 1}, true},
		"before an upgrade":    {Recent{Build: 1, Since: 4}, false},
		"before this start":    {Recent{Build: 1, Since: 0, Responses: 1}, false},
		"another build":        {Recent{Build: 2, Since: 1, Responses: 1}, false},
		"the previous release": {Recent{}, false},
	} {
		check := checkOfServer1()
		check.Build = 1
		check.Skip(1)
		for id := raft.ID(2); id <= 3; id++ {
			d := from(id, 6, Digest{Responses: uint64(id)})
			d.Recent = c.recent
			check.Receive(&d, &threeVoters)
		}
		if got := check.Err(); (got != nil) != c.stops {
			t.Errorf("%s: got %v, want stopped = %t", name, got, c.stops)
		}
	}
}

func TestResponsesStayComparableHoweverManyEntriesFollow(t *testing.T) {
	checks := [3]*Check{{Build: 1}, {Build: 1}, {Build: 1}}
	now, last := time.Unix(0, 0), raft.Index(3*recentDigests*sparseDigests)
	for index := raft.Index(1); index <= last; index++ {
		for i, c := range checks {
			d := Digest{Responses: uint64(i), Executed: uint64(index) + uint64(i)}
			if i == 0 && index > last-50_000 {
				d.Executed++
			}
			if int(index) > 100*i {
				c.Record(IndexDigest{Index: index, Digest: d})
			}
		}
		if index%10_000 != 0 {
			continue
		}
		now = now.Add(SendInterval)
		for i, c := range checks {
			d := PeerDigest{threeVoters.Members[i], c.NextToSend(now)}
			checks[(i+1)%3].Receive(&d, &threeVoters)
			checks[(i+2)%3].Receive(&d, &threeVoters)
		}
		if got := checks[0].Err(); got != nil && index <= last-50_000 {
			t.Fatalf("got %v, want no error before the responses differ", got)
		}
	}
	if checks[0].Err() == nil || checks[1].Err() != nil || checks[2].Err() != nil {
		t.Errorf("got %v, %v and %v, want only the first server to stop", checks[0].Err(), checks[1].Err(), checks[2].Err())
	}
}

func TestAStateThatThePreviousReleaseLeftOutIsNeitherContradictedNorDemanded(t *testing.T) {
	for _, stateIsNew := range []bool{false, true} {
		own := IndexDigest{Index: 6, Digest: Digest{Commands: 1, State: 2}}
		running, restarted := &Check{Build: 1, StateIsNew: stateIsNew}, &Check{Build: 1, StateIsNew: stateIsNew}
		running.Record(own)
		for id := raft.ID(2); id <= 3; id++ {
			running.Receive(new(from(id, 6, Digest{Commands: 1})), &threeVoters)
		}
		restarted.Unverified = IndexDigest{Index: 6, Digest: Digest{Commands: 1}}
		if verified := restarted.Verify(own); verified != stateIsNew || (running.Err() == nil) != stateIsNew {
			t.Errorf("got verified = %t and the error %v, want accepted = %t", verified, running.Err(), stateIsNew)
		}
	}
}
