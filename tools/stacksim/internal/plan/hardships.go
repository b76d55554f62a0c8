package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Hardship is a fault that does not end after a time, so the product can't wait it out. It lasts until the
// applications have been served in spite of it.
type Hardship struct {
	Kind   Kind
	Target Target
}

// hasSmallLog reports whether a few hundred writes fill the log.
func hasSmallLog(c *Cluster) bool { return c.LogEntries <= 512 || c.LogBytes > 0 }

var mostlyOne = []Target{Leader, Leader, Leader, Follower, Favourite, Favourite, Favourite, Followers}

var hardshipChoices = []choice{
	{Crash, 1, mostlyOne, nil},
	{PowerCut, 2, mostlyOne, nil},
	{Restart, 1, mostlyOne, nil},
	{Pause, 7, mostlyOne, nil},
	{HungDisk, 1, mostlyOne, nil},
	{FullDisk, 1, oneServer, nil},
	{CutLinks, 2, mostlyOne, nil},
	{LastingCut, 2, anyHost, []need{spareVoter}},
	{DeadConnection, 2, []Target{Leader, All, Client, Client}, nil},
	{ClosedPort, 2, oneServer, nil},
	{SlowNames, 1, allServers, nil},
	{Renumber, 2, []Target{All, All, Leader, Follower}, nil},
	{FailingSnapshots, 3, []Target{Leader, Leader, Follower}, []need{custom, untyped, hasSmallLog}},
}

// commonCauses hit all servers alike, so no server can relieve another.
var commonCauses = []choice{
	{SlowDisk, 5, allServers, nil},
	{FailingSnapshots, 12, allServers, []need{custom, untyped, hasSmallLog}},
	{FullDisk, 1, allServers, nil},
	{HungDisk, 1, allServers, nil},
}

func drawHardship(random *rand.Rand, cluster *Cluster, among []choice) Hardship {
	var mix []choice
	for _, c := range among {
		if c.suits(cluster) {
			mix = append(mix, slices.Repeat([]choice{c}, c.weight)...)
		}
	}
	c := OneOf(random, mix...)
	return Hardship{c.kind, OneOf(random, c.targets...)}
}

// drawHardships returns up to three. Each is drawn without regard to the others.
func drawHardships(random *rand.Rand, cluster *Cluster) (drawn []Hardship) {
	for range OneOf(random, 1, 1, 1, 2, 2, 3) {
		drawn = append(drawn, drawHardship(random, cluster, hardshipChoices))
	}
	return drawn
}

// drawLosses returns the hardships of a cluster that is being created. They take servers away at once, because the
// creation is over within a second.
func drawLosses(random *rand.Rand, cluster *Cluster) (drawn []Hardship) {
	targets := []Target{Leader, Follower, Follower}
	if cluster.OddCopy {
		targets = []Target{Leader, First, First, First, First}
	}
	for range OneOf(random, 1, 2, 2, 2, 2, 2, 3) {
		drawn = append(drawn, Hardship{OneOf(random, Crash, Crash, PowerCut, PowerCut, Restart, CutLinks), OneOf(random, targets...)})
		targets = []Target{Leader, Follower, All, All, All, All, All, All}
	}
	return drawn
}

// addHardships puts hardships among the faults, where they meet all callers, and among the drills. It chooses the parts
// of the plan's other hardships too.
func (p *Plan) addHardships(random *rand.Rand) {
	p.Faults = slices.Insert(p.Faults, random.IntN(len(p.Faults)+1), Fault{Kind: Hardships, Target: All, Details: random.Uint64()})
	p.Faults = append(p.Faults, Fault{Kind: Hardships, Target: All, AwaitsService: true, IsDrill: true, Details: random.Uint64()})
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == Hardships {
			f.Hardships = drawHardships(random, &p.Cluster)
			f.Lasts = drawDuration(random, 2000, 2000, 25_000)
		}
	}
}

// addCreations takes servers away from a new cluster. If the servers have to transfer an initial state, the plan does
// so at its beginning, and again with further clusters at its end. One in four of the other plans does so once.
func (p *Plan) addCreations(random *rand.Rand) {
	transfersState := p.Cluster.VaryingBytes || p.Cluster.ExistingData == UnequalCopies
	if random.IntN(4) > 0 && !transfersState {
		return
	}
	draw := func(kind Kind) Fault {
		losses := drawLosses(random, &p.Cluster)
		return Fault{Kind: kind, Target: All, Hardships: losses, Lasts: drawDuration(random, 200), Details: random.Uint64()}
	}
	p.Timing.FaultsAtOnce = true
	p.Faults = slices.Insert(p.Faults, 0, draw(EarlyOutage))
	for count := 0; count < 2 && transfersState && p.Cluster.Servers >= 3 && !p.Has(Degradation); count++ {
		again := draw(Recreate)
		again.AwaitsService = true
		again.IsDrill = true
		p.Faults = append(p.Faults, again)
	}
}

const longOutageOneIn = 4

// addLongOutage ends a plan with most of a minute without a quorum. Other faults end before a client's backoff has
// reached its limit.
func (p *Plan) addLongOutage(random *rand.Rand) {
	cause := OneOf(random, Hardship{Pause, All}, Hardship{OneOf(random, Pause, Crash), Followers})
	p.Faults = append(p.Faults, Fault{
		Kind: Hardships, Target: All, Hardships: []Hardship{cause}, AwaitsService: true, IsDrill: true,
		Lasts: 45*time.Second + drawDuration(random, 15_000), Details: random.Uint64(),
	})
}

// LastingTime is the shortest duration of hardships that a plan keeps unchanged in order to see what piles up.
const LastingTime = 3 * time.Minute

// addLastingHardships ends a plan with hardships that stay the same for minutes.
func (p *Plan) addLastingHardships(random *rand.Rand) {
	common := []Hardship{drawHardship(random, &p.Cluster, commonCauses)}
	drawn := OneOf(random, common, common, drawHardships(random, &p.Cluster))
	if drawn[0].Kind == SlowDisk { // The promises about slow disks count on the usual batches and logs, and on shared commits.
		p.Limits = ampleLimits()
		p.Cluster.LogEntries = 1 << 14
		p.Cluster.CommitsEach = false
	}
	p.Faults = append(p.Faults, Fault{
		Kind: Hardships, Target: All, Hardships: drawn,
		AwaitsService: true, IsDrill: true, Lasts: LastingTime + drawDuration(random, 120_000), Details: random.Uint64(),
	})
}
