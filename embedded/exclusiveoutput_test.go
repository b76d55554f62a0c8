package embedded_test

import (
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// Clocks err as much as they may, boards are cut off, lose power and hand leadership
// over, and never do two of them drive the output.
func TestNeverTwoBoardsDriveTheOutput(t *testing.T) {
	const hold = 200 * millisecond
	p := newTestCluster(t, 3, 3)
	for i, b := range p.boards {
		b.ratePPM = []int64{-1, 1, 0}[i] * int64(settings.MaxClockErrorPPM)
	}
	outputs := make([]embedded.Output, 3)
	until := make([]raft.Instant, 3) // by the boards' own clocks
	driven, drivers, changes, last := 0, map[int]int{}, 0, -1
	for step := range 12_000 {
		if step%400 == 0 {
			off := p.random.IntN(4)
			for i, b := range p.boards {
				p.isolate(b, false)
				if i == off && p.random.IntN(3) == 0 {
					b.powerCut()
					b.powerUp()
					outputs[i], until[i] = embedded.Output{}, 0
				}
			}
			if off < 3 {
				p.isolate(p.boards[off], true)
			}
		}
		if to := p.boards[p.random.IntN(3)]; step%300 == 299 {
			for _, b := range p.boards { // who does not lead refuses
				b.ask(func(tag uint32) { b.node.Transfer(tag, to.member) })
			}
		}
		p.run(5 * millisecond)
		driving := -1
		for i, b := range p.boards {
			outputs[i].Hold = hold
			if now := b.board.Now(); step%4 == i && outputs[i].MayDrive(&b.node) {
				until[i] = now + hold
			}
			if until[i] <= b.board.Now() {
				continue
			}
			if driving >= 0 {
				t.Fatalf("boards %d and %d both drive at %d ms", driving+1, i+1, p.Now()/millisecond)
			}
			driving = i
		}
		if driving >= 0 {
			driven++
			drivers[driving]++
			if driving != last {
				changes++
			}
			last = driving
		}
	}
	if driven < 6000 || len(drivers) != 3 || changes < 6 {
		t.Errorf("the output was driven in %d of 12,000 steps, by %v, with %d changes", driven, drivers, changes)
	}
}

// driveFor has all boards ask for the output for some time, and returns the one that may drive in the end, or nil.
func (p *testCluster) driveFor(length raft.Instant) (driver *testServer) {
	outputs := make([]embedded.Output, len(p.boards))
	for end := p.Now() + length; p.Now() < end; p.run(beat) {
		driver = nil
		for i, b := range p.boards {
			if b.on && outputs[i].MayDrive(&b.node) {
				driver = b
			}
			if b.on {
				p.must(b.Wake())
			}
		}
	}
	return driver
}

// failTransfer has the leader hand over to a board that has just lost its power.
func (p *testCluster) failTransfer(to *testServer) {
	leader := p.leader()
	p.run(timeout)
	to.powerCut()
	leader.ask(func(tag uint32) { leader.Transfer(tag, to.member) })
}

func TestABoardDrivesAgainAfterATransferHasFailed(t *testing.T) {
	p := newTestCluster(t, 3, 3)
	target, other := p.followers()
	p.failTransfer(target)
	if got := p.driveFor(3 * timeout); got != other {
		t.Errorf("got no output from board %d after three election timeouts, want it to drive", other.number)
	}
}

// One voter answers heartbeats, but does not campaign when it is told to.
func TestALeaderThatHandsOverAgainTriesTheVotersInTurn(t *testing.T) {
	for deaf := range 4 {
		p := newTestCluster(t, 5, 5)
		leader := p.leader()
		p.boards[(leader.number+deaf)%5].ignores = raft.TimeoutNow
		p.failTransfer(p.boards[(leader.number+(deaf+1)%4)%5])
		if p.driveFor(6*timeout) == nil {
			t.Errorf("with follower %d unable to campaign, got no board that drives, want one", deaf)
		}
	}
}

func TestALeaderKeepsItsTermAfterATransferToABoardThatLags(t *testing.T) {
	p := newTestCluster(t, 3, 3)
	leader := p.leader()
	lagging, _ := p.followers()
	lagging.powerCut()
	leader.write("a", "1")
	want := leader.status().Term
	leader.ask(func(tag uint32) { leader.Transfer(tag, lagging.member) })
	p.driveFor(10 * timeout)
	if got := leader.status().Term; got != want {
		t.Errorf("got term %d, want %d", got, want)
	}
}
