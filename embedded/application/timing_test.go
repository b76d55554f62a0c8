package application_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
)

// load writes the longest values, in bursts and with pauses, until the application has erased some sectors.
func (c *cluster) load(erases uint32, write func(name, value string)) {
	c.t.Helper()
	for i, goal := 0, application.Erases()+erases; application.Erases() < goal; i++ {
		if i == 50_000 {
			c.t.Fatal("the log does not grow")
		}
		for range 1 + c.random.IntN(8) {
			write(fmt.Sprintf("name%08d", c.random.IntN(bank.Values)), strings.Repeat("v", bank.ValueBytes))
		}
		c.run(raft.Instant(c.random.Uint64N(200 * millisecond)))
	}
}

// lead has the application drive a relay under load.
func (c *cluster) lead(erases uint32) {
	c.t.Helper()
	c.say("switch 3 on")
	if c.run(5000 * millisecond); c.Driven() != 1<<3 {
		c.t.Fatalf("the relay is not driven: %s", &c.output)
	}
	c.drops = 0
	c.load(erases, func(name, value string) { c.say("set " + name + " " + value) })
	if c.Driven() == 0 {
		c.drops++
	}
}

func TestAnEraseCostsNeitherAnOutputNorAnElection(t *testing.T) {
	for chip, erases := range map[*chip]uint32{&w25q16jv: 60, &s25fl128s: 8} {
		for _, times := range []flash.Times{chip.typical, chip.maximum} {
			for _, deaf := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%v/deaf=%v", chip.name, times.Erase, deaf), func(t *testing.T) {
					c := &cluster{chip: chip, times: times, deaf: deaf}
					c.start(t, chip.timing())
					c.lead(erases)
					if c.drops != 0 || c.terms() != [2]raft.Term{1, 1} {
						t.Errorf("in %d erases the relay dropped %d times, and the terms are %v", erases, c.drops, c.terms())
					}
					t.Logf("the relay had %d ms left at least", c.margin/millisecond)
				})
			}
		}
	}
}

// This shows that the test above can fail.
func TestATimingThatIgnoresTheFlashDropsTheOutput(t *testing.T) {
	c := &cluster{chip: &w25q16jv, times: flash.Times{Erase: w25q16jv.maximum.Erase / 2, Program: w25q16jv.typical.Program}}
	c.start(t, application.TimingFor(0, 0))
	if c.lead(10); c.drops == 0 {
		t.Error("the relay never dropped")
	}
}

func TestAFollowerThatErasesCausesNoElection(t *testing.T) {
	c := &cluster{chip: &w25q16jv, times: w25q16jv.maximum, deaf: true}
	c.peers[0].eager = true
	c.start(t, w25q16jv.timing())
	leader := &c.peers[0]
	c.load(30, func(name, value string) {
		var command [bank.CommandBytes]byte
		leader.now, leader.until = max(leader.now, c.now), 0
		leader.Submit(command[:bank.PutSet(command[:], []byte(name), []byte(value))])
	})
	if _, leads := leader.Leads(); !leads || c.terms() != [2]raft.Term{1, 1} || c.onUntil != 0 {
		t.Errorf("the terms are %v, and the follower drove relays until %d", c.terms(), c.onUntil)
	}
}

// The previous leader may have been erasing, with its interrupts masked, when its time was up.
func TestANewLeaderWaitsForALateRelease(t *testing.T) {
	timing := w25q16jv.timing()
	d := &fakeBoard{t: t}
	application.StartBank(&application.Board{
		Processor: d, Serial: d, Network: network{d}, Relays: d, Log: application.RAMLog(),
		Identity: raft.Identity{Cluster: 7, Self: founders[0]}, Founders: founders[:1], Timing: timing,
	})
	var elected raft.Instant
	for ; d.onUntil == 0 && d.now < 20_000*millisecond; d.pass(millisecond) {
		if !strings.Contains(d.output.String(), "leads") {
			elected = d.now
		}
	}
	if waited := raft.Duration(d.now - elected); d.onUntil == 0 || waited < timing.Hold+raft.Duration(w25q16jv.maximum.Erase) {
		t.Errorf("the leader waited for %d ms, and drives until %d ms", waited/millisecond, d.onUntil/millisecond)
	}
}

// Each start takes a sector, so after many the log must copy its oldest sectors to free them.
func TestALogThatSpansItsFlashStallsNoLongerThanTheTimingAllows(t *testing.T) {
	timing, longest := w25q16jv.timing(), raft.Instant(0)
	for entries := 20; entries < 200; entries += 40 {
		for starts := 8; starts < 16; starts++ {
			d := &fakeBoard{t: t}
			device := flash.TimedDevice{Device: flash.New(w25q16jv.shape, noFaults{}), Times: w25q16jv.maximum}
			device.Wait = func(length time.Duration) { d.now += raft.Instant(length) }
			write := func(count int) {
				for range count {
					d.enter("set name " + strings.Repeat("v", bank.ValueBytes))
				}
			}
			d.powerWith(device)
			d.enter("bootstrap 7 1/b 1/b")
			write(entries)
			for range starts {
				d.powerWith(device)
			}
			d.longestTurn = 0
			write(100)
			longest = max(longest, d.longestTurn)
		}
	}
	t.Logf("the longest turn took %d ms", longest/millisecond)
	if stall := (timing.Hold - 200*millisecond) / 2; raft.Duration(longest) > stall {
		t.Errorf("a turn took %d ms, and a stall is to take %d", longest/millisecond, stall/millisecond)
	}
}
