package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Draw returns the plan of a seed.
func Draw(seed uint64) Plan {
	random := rand.New(rand.NewPCG(seed, 0))
	p := Plan{Seed: seed}
	p.Cluster = Cluster{
		Servers:    OneOf(random, 1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5),
		Machine:    OneOf(random, Store, Store, Store, Store, Store, Store, Custom, Streaming, Durable),
		AutoJoin:   random.IntN(4) == 0,
		TLS:        random.IntN(12) == 0,
		Tracing:    random.IntN(8) == 0,
		Journal:    random.IntN(4) == 0,
		Leases:     random.IntN(3) > 0,
		LogEntries: OneOf[uint32](random, 192, 256, 512, 1<<14),
		Events:     OneOf(random, 16, 200, 10_000, 10_000),
		QuotaBytes: OneOf[int64](random, 64<<10, 1<<30, 1<<30, 1<<30, -1),
	}
	p.Load = Load{
		Keys:       OneOf(random, 2, 4, 8, 40),
		ValueBytes: OneOf(random, 100, 100, 5_000, 5_000, 40_000, 400_000),
		Think:      time.Duration(OneOf(random, 300, 600, 1000, 4000)) * time.Millisecond,
	}
	p.Timing = Timing{
		Network:      time.Duration(OneOf(random, 200, 1000, 5000)) * time.Microsecond,
		Sync:         time.Duration(OneOf(random, 200, 2000, 8000)) * time.Microsecond,
		DelayOneIn:   OneOf(random, 0, 100, 300, 2000),
		DelayMax:     time.Duration(OneOf(random, 1, 5, 20)) * time.Millisecond,
		FaultsAtOnce: random.IntN(3) == 0,
	}
	p.Load.Locks = p.Cluster.Machine == Store && random.IntN(2) == 0
	mix := drawMix(random, &p.Cluster)
	for number := range 4 + random.IntN(9) {
		c := OneOf(random, mix...)
		p.Faults = append(p.Faults, Fault{
			Number: number + 1, Kind: c.kind, Target: OneOf(random, c.targets...),
			After: drawDuration(random, 50, 1000, 3000, 3000), Lasts: drawDuration(random, 200, 2000, 3000, 6000),
			Details: random.Uint64(),
		})
	}
	p.Load.Locks = p.Load.Locks || p.Has(Deadline)
	if random.IntN(6) == 0 {
		p.addDegradation(random)
	}
	return p
}

// addDegradation ends a plan with lasting slowness. That takes minutes, so it is not part of the mix. Its promises are
// for default settings, under which a log does not fill up during one snapshot.
func (p *Plan) addDegradation(random *rand.Rand) {
	p.Cluster.LogEntries, p.Cluster.QuotaBytes = 1<<14, -1
	p.Load.Think = max(p.Load.Think, 2*time.Second)
	p.Faults = append(p.Faults, Fault{
		Number: len(p.Faults) + 1, Kind: Degradation, Target: OneOf(random, All, All, Leader, Follower),
		Lasts: 5 * time.Second, Details: random.Uint64(),
	})
}

// drawMix returns the kinds of one seed, each as often as its weight says. Most kinds are left out, so that the others
// recur and meet each other.
func drawMix(random *rand.Rand, cluster *Cluster) (mix []choice) {
	for len(mix) == 0 {
		for _, c := range choices {
			unmet := slices.ContainsFunc(c.needs, func(met need) bool { return !met(cluster) })
			if random.IntN(3) == 0 && !unmet {
				mix = append(mix, slices.Repeat([]choice{c}, c.weight)...)
			}
		}
	}
	return mix
}

func drawDuration(random *rand.Rand, limitsMs ...int) time.Duration {
	return time.Duration(1+random.IntN(OneOf(random, limitsMs...))) * time.Millisecond
}

// OneOf draws one of some values.
func OneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }
