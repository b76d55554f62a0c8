package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// A faultSwitch describes one fault: on enables it, and count is the coverage counter that shows that it occurred.
type faultSwitch struct {
	name  string
	on    func(*options.Options)
	count int
}

// switches lists the faults of clocks, nodes and the network.
var switches = []faultSwitch{
	{"loss", func(o *options.Options) { o.Loss = 100_000 }, coverage.LostMessages},
	{"duplication", func(o *options.Options) { o.Duplication = 100_000 }, coverage.Duplicates},
	{"corruption", func(o *options.Options) { o.Corruption = 100_000 }, coverage.Corruptions},
	{"undetected corruption", func(o *options.Options) { o.UndetectedCorruption = 100_000 }, coverage.GarbledMessages},
	{"bounded links", func(o *options.Options) { o.LinkCapacity = 1; o.ClientEvery /= 30 }, coverage.LinkOverflows},
	{"partitions", func(o *options.Options) { o.Partitions = 1 }, coverage.Partitions},
	{"one-way cuts at the leader", func(o *options.Options) { o.OneWayLeaderCuts = 1 }, coverage.OneWayLeaderCuts},
	{"flapping", func(o *options.Options) { o.FlappingLinks = 1 }, coverage.FlappingLinks},
	{"link stalls", func(o *options.Options) { o.LinkStalls = 1 }, coverage.LinkStalls},
	{"staggered stalls", func(o *options.Options) { o.StaggeredStalls = 1 }, coverage.StaggeredStalls},
	{"filters", func(o *options.Options) { o.MessageFilters = 1 }, coverage.HeldMessages},
	{"crashes", func(o *options.Options) { o.Crashes = 1 }, coverage.Crashes},
	{"pauses", func(o *options.Options) { o.Pauses = 1 }, coverage.Pauses},
	{"clocks that stop in a pause", func(o *options.Options) {
		o.Pauses = 1
		o.ClocksStopInPause = decisions.Million
	}, coverage.StoppedClocks},
	{"clocks that are unfit for leases", func(o *options.Options) {
		o.ClocksStopInPause = decisions.Million
	}, coverage.ClocksStopInPause},
	{"slow nodes", func(o *options.Options) { o.SlowNodes = 1 }, coverage.SlowNodes},
	{"drift", func(o *options.Options) {
		o.ClockErrorPPM = 200_000
		o.ClockDrifts = 1
	}, coverage.ClockDrifts},
	{"jumps", func(o *options.Options) { o.ClockJumps = 1 }, coverage.ClockJumps},
	{"power failures", func(o *options.Options) { o.PowerFailures = 1 }, coverage.PowerFailures},
	{"power failures after answers", func(o *options.Options) { o.PowerFailureOnAnswer = 20_000 }, coverage.PowerFailures},
	{"idle periods", func(o *options.Options) { o.IdlePeriods = 1 }, coverage.IdlePeriods},
	{"restarts before a vote", func(o *options.Options) {
		o.OneWayLeaderCuts = 1
		o.RestartOnVote = decisions.Million
	}, coverage.RestartsOnVote},
	{"aborted transfers", func(o *options.Options) {
		o.Transfers = 1
		o.AbortedTransfers = decisions.Million
	}, coverage.AbortedTransfers},
}

func TestEveryFaultCanBeSwitchedOnByItself(t *testing.T) {
	skipShort(t)
	checkSwitches(t, switches, calmOptions(), 5, 5)
}

// checkSwitches first runs the calm options for seeds 1 to without, in which no fault may occur. It then runs each
// fault for the given number of seeds.
func checkSwitches(t *testing.T, all []faultSwitch, calm options.Options, seeds, without uint64) {
	t.Helper()
	for seed := uint64(1); seed <= without; seed++ {
		off := Run(seed, calm)
		for _, s := range all {
			if got := off.Coverage[s.count]; got != 0 {
				t.Errorf("seed %d: %d %s although nothing is switched on", seed, got, coverage.Names[s.count])
			}
		}
	}
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) { s.check(t, calm, seeds) })
	}
}

// check runs seeds with the fault enabled. The fault must occur, and must not cause a violation.
func (s *faultSwitch) check(t *testing.T, calm options.Options, seeds uint64) {
	t.Helper()
	total := uint64(0)
	for seed := uint64(1); seed <= seeds; seed++ {
		options := calm
		s.on(&options)
		result := Run(seed, options)
		if result.Failure != nil {
			t.Errorf("seed %d breaks %s: %s", seed, result.Failure.Rule, result.Failure.What)
		}
		total += result.Coverage[s.count]
	}
	if total == 0 {
		t.Errorf("there were no %s", coverage.Names[s.count])
	}
}
