package embedded_test

import (
	"testing"

	"github.com/driftless-raft/driftless/embedded"
)

func TestAReplacementWithoutItsBoardChangesNothingAndSaysWhy(t *testing.T) {
	p := newTestCluster(t, 3, 3)
	p.boards[2].powerCut()
	leader := p.leader()
	tag := leader.ask(func(tag uint32) { leader.Replace(tag, 3) })
	p.run(60_000 * millisecond)
	got, voters := leader.answer(tag), leader.status().Configuration.Voters
	if got.Outcome != embedded.Unknown || got.Reason != embedded.NoAnswer || voters != 0b111 {
		t.Errorf("got %+v and the voters %b, want no answer and 111", got, voters)
	}
}

func TestARemovedBoardIsNotTakenBackWithItsOldStore(t *testing.T) {
	p := newTestCluster(t, 3, 3)
	p.boards[2].powerCut()
	leader := p.leader()
	leader.write("a", "1")
	leader.ask(func(tag uint32) { leader.Change(tag, new(p.configuration(2))) })
	p.run(timeout)
	p.boards[2].powerUp()
	leader.refused(leader.ask(func(tag uint32) { leader.Replace(tag, 3) }), embedded.NotErased)
}
