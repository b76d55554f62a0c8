package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// These faults occur only in plans for --diagnose.
const (
	CrashLoop        Kind = "crash-loop"
	FullQuota        Kind = "full-quota"
	ExpiredClient    Kind = "expired-client"
	UnlistedClient   Kind = "unlisted-client"
	WrongCertificate Kind = "wrong-certificate"
	WrongPeerAddress Kind = "wrong-peer-address"
	WrongAddress     Kind = "wrong-address"
)

var diagnosisKinds = []Kind{
	CrashLoop, FullQuota, ExpiredClient, UnlistedClient, WrongCertificate, WrongPeerAddress, WrongAddress,
}

// DrawDiagnosis returns a seed's plan for --diagnose, which has no fault, one fault, or two simultaneous faults.
func DrawDiagnosis(seed uint64) Plan {
	random, p := rand.New(rand.NewPCG(seed, 2)), drawBase(seed)
	p.Diagnose, p.Faults, p.Timing.FaultsDuringCreation = true, nil, false
	p.Entry = AllAddresses
	// Longer goroutine delays would add up, and `driftless explain` would report them although no fault was injected.
	p.Timing.DelayMax = min(p.Timing.DelayMax, 5*time.Millisecond)
	p.Limits, p.Timing.TrapOneIn, p.Timing.StrikeOneIn, p.Timing.FollowUpOneIn = baseLimits(), 0, 0, nil
	p.Load = Load{
		Calls:  []Call{Get, Get, Page, Page, Put, Put, Put, Swap, Delete},
		Routes: []Route{GoClient, GoClient, GoClient, GoClient, GRPC, GRPC, HTTP, OneShotClient, InvalidWriter},
		Keys:   8, LongOneIn: 10,
		ValueBytes: OneOf(random, 100, 5_000), ThinkTime: 4 * time.Second, Deadlines: p.Load.Deadlines,
	}
	p.Cluster = Cluster{
		Servers: OneOf(random, 3, 3, 5), Machine: OneOf(random, Store, Store, Custom), Leases: p.Cluster.Leases,
		LogEntries: 1 << 14, WatchHistory: 10_000, QuotaBytes: -1,
		ElectionTimeout: time.Duration(OneOf(random, 0, 0, 250, 1500)) * time.Millisecond,
		ClockErrorMax:   OneOf(random, 0, 3*time.Second, 5*time.Hour),
	}
	for number := range OneOf(random, 0, 1, 1, 1, 1, 1, 1, 1, 2, 2) {
		// Kinds that `driftless explain` reports as one cause share a group, so that the causes are about equally likely.
		// Pauses have a second group, because they hit one server or several.
		kinds := OneOf(random,
			[]Kind{Crash, PowerCut}, []Kind{Restart}, []Kind{Pause, Suspend}, []Kind{Pause}, []Kind{CutLinks, OneWayLinks, DeadLinks},
			[]Kind{SlowLinks}, []Kind{SlowDisk, HungDisk}, []Kind{FullDisk}, []Kind{FailingDisk}, []Kind{SlowStateMachine},
			[]Kind{Overload}, []Kind{WipedDisk}, []Kind{CrashLoop}, []Kind{FullQuota}, []Kind{ExpiredClient},
			[]Kind{UnlistedClient}, []Kind{WrongCertificate}, []Kind{WrongPeerAddress}, []Kind{WrongAddress})
		f := Fault{
			Number: number + 1, Kind: OneOf(random, kinds...), Target: OneOf(random, Leader, Leader, Leader, Follower),
			After: 3*time.Second + drawDuration(random, 2000), Duration: 3*time.Second + drawDuration(random, 5000),
			Seed: random.Uint64(),
		}
		if slices.Contains([]Kind{Crash, Restart, SlowDisk, HungDisk, FullDisk, SlowStateMachine}, f.Kind) && random.IntN(3) == 0 {
			f.Target = All
		}
		if number > 0 {
			f.After, f.Target = drawDuration(random, 2000), OneOf(random, Leader, Follower)
		}
		if f.Kind == Pause || f.Kind == Suspend {
			f.Target = OneOf(random, f.Target, f.Target, Followers, Followers, All)
		}
		if f.Kind == Suspend && f.Target == All { // No server could tell this from a step of all clocks.
			f.Kind = Pause
		}
		p.Faults = append(p.Faults, f)
	}
	for _, n := range random.Perm(p.Cluster.Servers)[:OneOf(random, 1, 1+random.IntN(p.Cluster.Servers-1))] {
		p.MissingRecordings = append(p.MissingRecordings, uint32(n+1))
	}
	p.adaptClusterToFaults()
	return p
}

// adaptClusterToFaults configures the cluster so that the plan's faults can occur, for example by enabling TLS.
func (p *Plan) adaptClusterToFaults() {
	p.Cluster.TLS, p.Cluster.Access = p.Has(ExpiredClient) || p.Has(WrongCertificate), p.Has(UnlistedClient)
	if p.Has(SlowStateMachine) || p.Has(Overload) {
		p.Cluster.Machine = Custom // A custom state machine has no quota that could fill up.
		p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool { return f.Kind == FullQuota })
	} else if p.Has(FullQuota) {
		p.Cluster.Machine, p.Cluster.QuotaBytes = Store, 256<<10
	}
}
