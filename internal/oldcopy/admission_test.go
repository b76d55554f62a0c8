package oldcopy_test

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

func TestAServerTakesPartWhenItsPeersOrTheLeaderHaveAnsweredOrAnElectionTimeoutHasPassed(t *testing.T) {
	const first, second = raft.MemberSet(1), raft.MemberSet(2)
	heartbeat := raft.Message{Kind: raft.Heartbeat, Term: 7}
	for name, c := range map[string]struct {
		do      func(*oldcopy.Admission)
		pending bool
	}{
		"nothing":                {func(*oldcopy.Admission) {}, true},
		"one answer":             {func(a *oldcopy.Admission) { a.Answered(first) }, true},
		"all answers":            {func(a *oldcopy.Admission) { a.Answered(first); a.Answered(second) }, false},
		"the timeout":            {func(a *oldcopy.Admission) { a.Wait(110, 10) }, false},
		"less than the timeout":  {func(a *oldcopy.Admission) { a.Wait(109, 10) }, true},
		"a leader that answered": {func(a *oldcopy.Admission) { a.Answered(first); a.ObserveMessage(&heartbeat, first, 7) }, false},
		"a leader that did not":  {func(a *oldcopy.Admission) { a.Answered(second); a.ObserveMessage(&heartbeat, first, 7) }, true},
		"a leader of before":     {func(a *oldcopy.Admission) { a.Answered(first); a.ObserveMessage(&heartbeat, first, 8) }, true},
		"a candidate": {func(a *oldcopy.Admission) {
			a.Answered(first)
			a.ObserveMessage(&raft.Message{Kind: raft.Vote, Term: 8}, first, 7)
		}, true},
	} {
		var a oldcopy.Admission
		a.Begin(first | second)
		if until := a.Wait(100, 10); until != 110 {
			t.Fatalf("peers are waited for until %d", until)
		}
		if c.do(&a); a.Pending() != c.pending {
			t.Errorf("after %s pending is %v", name, a.Pending())
		}
	}
}

func TestAPeerIsHeardInItsLatestRunOnly(t *testing.T) {
	remembered := oldcopy.Generation{BootID: 1, Count: 5}
	for _, c := range []struct {
		told           oldcopy.Generation
		later, refused bool
	}{
		{oldcopy.Generation{}, false, false}, // of a program that has none
		{oldcopy.Generation{BootID: 1, Count: 5}, false, false},
		{oldcopy.Generation{BootID: 1, Count: 4}, false, false}, // it was overtaken
		{oldcopy.Generation{BootID: 1, Count: 6}, true, false},
		{oldcopy.Generation{BootID: 2, Count: 6}, true, false},
		{oldcopy.Generation{BootID: 2, Count: 5}, false, true},
	} {
		mark := remembered
		later, refused := mark.Observe(c.told)
		if later != c.later || refused != c.refused || later != (mark == c.told) && c.told != remembered {
			t.Errorf("%+v: later %v, refused %v, and then %+v is remembered", c.told, later, refused, mark)
		}
	}
}
