package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// DrawDiagnosis returns a plan with no fault, one, or two at once.
func DrawDiagnosis(seed uint64) Plan {
	random, p := rand.New(rand.NewPCG(seed, 2)), Draw(seed)
	p.Diagnose, p.Faults, p.Timing.FaultsAtOnce = true, nil, false
	p.Timing.DelayMax = min(p.Timing.DelayMax, 5*time.Millisecond) // Longer delays add up to incidents of their own.
	p.Limits, p.Timing.TrapOneIn, p.Timing.StrikeOneIn, p.Timing.FollowUpOneIn = ampleLimits(), 0, 0, nil
	p.Load = Load{
		Calls:  []Call{Get, Get, Page, Page, Put, Put, Put, Swap, Delete},
		Routes: []Route{GoClient, GoClient, GoClient, GoClient, GRPC, GRPC, HTTP, Script, Mistaken},
		Keys:   8, LongOneIn: 10,
		ValueBytes: OneOf(random, 100, 5_000), Think: 4 * time.Second, Deadlines: p.Load.Deadlines,
	}
	p.Cluster = Cluster{
		Servers: OneOf(random, 3, 3, 5), Machine: OneOf(random, Store, Store, Custom), Leases: p.Cluster.Leases,
		LogEntries: 1 << 14, Events: 10_000, QuotaBytes: -1,
		ElectionTimeout: time.Duration(OneOf(random, 0, 0, 250, 1500)) * time.Millisecond,
		WrongClocks:     OneOf(random, 0, 3*time.Second, 5*time.Hour),
	}
	for number := range OneOf(random, 0, 1, 1, 1, 1, 1, 1, 1, 2, 2) {
		kinds := OneOf(random, // Each cause is as likely as the others.
			[]Kind{Crash, PowerCut}, []Kind{Restart}, []Kind{Pause, Suspend}, []Kind{CutLinks, OneWayLinks, DeadLinks},
			[]Kind{SlowLinks}, []Kind{SlowDisk, HungDisk}, []Kind{FullDisk}, []Kind{FailingDisk}, []Kind{SlowMachine},
			[]Kind{Overload})
		f := Fault{
			Number: number + 1, Kind: OneOf(random, kinds...), Target: OneOf(random, Leader, Leader, Leader, Follower),
			After: 3*time.Second + drawDuration(random, 2000), Lasts: 3*time.Second + drawDuration(random, 5000),
			Details: random.Uint64(),
		}
		if slices.Contains([]Kind{Crash, Restart, SlowDisk, HungDisk, FullDisk, SlowMachine}, f.Kind) && random.IntN(3) == 0 {
			f.Target = All
		}
		if number > 0 {
			f.After, f.Target = drawDuration(random, 2000), OneOf(random, Leader, Follower)
		}
		if f.Kind == SlowMachine || f.Kind == Overload {
			p.Cluster.Machine = Custom
		}
		p.Faults = append(p.Faults, f)
	}
	return p
}
