package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Hardship is a persistent fault. It has no fixed duration, so the product can't simply wait for it to end: it lasts until the
// applications have been served despite the fault.
type Hardship struct {
	Kind   Kind
	Target Target
}

// hasSmallLog reports whether a few hundred writes fill the log.
func hasSmallLog(c *Cluster) bool { return c.LogEntries <= 512 || c.LogBytes > 0 }

var mostlyOne = []Target{Leader, Leader, Leader, Follower, StickyBackend, StickyBackend, StickyBackend, Followers}

var hardshipChoices = []choice{
	{Crash, 1, mostlyOne, nil},
	{PowerCut, 2, mostlyOne, nil},
	{Restart, 1, mostlyOne, nil},
	{Pause, 7, mostlyOne, nil},
	{HungDisk, 1, mostlyOne, nil},
	{FullDisk, 1, oneServer, nil},
	{CutLinks, 2, mostlyOne, nil},
	{Partition, 2, anyHost, []need{hasSpareVoter}},
	{DeadConnection, 2, []Target{Leader, All, Client, Client}, nil},
	{ClosedPort, 2, oneServer, nil},
	{SlowDNS, 1, allServers, nil},
	{AddressChange, 2, []Target{All, All, Leader, Follower}, nil},
	{FailingSnapshots, 3, []Target{Leader, Leader, Follower}, []need{isCustom, isUntyped, hasSmallLog}},
}

// clusterWideHardships hit all servers alike, so that moving the leadership to another server does not help.
var clusterWideHardships = []choice{
	{SlowDisk, 5, allServers, nil},
	{FailingSnapshots, 12, allServers, []need{isCustom, isUntyped, hasSmallLog}},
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

// drawHardships returns one to three hardships, which are drawn independently of each other.
func drawHardships(random *rand.Rand, cluster *Cluster) (drawn []Hardship) {
	for range OneOf(random, 1, 1, 1, 2, 2, 3) {
		drawn = append(drawn, drawHardship(random, cluster, hardshipChoices))
	}
	return drawn
}

// drawCreationHardships returns the hardships for a cluster that is being created. It uses only kinds that take a server away
// immediately, because the creation is over within a second.
func drawCreationHardships(random *rand.Rand, cluster *Cluster) (drawn []Hardship) {
	targets := []Target{Leader, Follower, Follower}
	if cluster.FirstCopyDiffers {
		targets = []Target{Leader, First, First, First, First}
	}
	for range OneOf(random, 1, 2, 2, 2, 2, 2, 3) {
		drawn = append(drawn, Hardship{OneOf(random, Crash, Crash, PowerCut, PowerCut, Restart, CutLinks), OneOf(random, targets...)})
		targets = []Target{Leader, Follower, All, All, All, All, All, All}
	}
	return drawn
}

// addHardships adds two faults of the kind Hardships: one at a random position, where the callers are active, and one as a drill.
// It then draws the individual hardships for every such fault of the plan.
func (p *Plan) addHardships(random *rand.Rand) {
	p.Faults = slices.Insert(p.Faults, random.IntN(len(p.Faults)+1), Fault{Kind: Hardships, Target: All, Seed: random.Uint64()})
	p.Faults = append(p.Faults, Fault{Kind: Hardships, Target: All, AwaitsService: true, IsDrill: true, Seed: random.Uint64()})
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == Hardships {
			f.Hardships = drawHardships(random, &p.Cluster)
			f.Duration = drawDuration(random, 2000, 2000, 25_000)
		}
	}
}

// addCreations adds hardships that hit a cluster while it is being created. If the servers must transfer an initial state, the plan
// begins with an EarlyOutage fault, and usually ends with two Recreate faults. One in four other plans gets only the EarlyOutage.
func (p *Plan) addCreations(random *rand.Rand) {
	transfersState := p.Cluster.VaryingBytes || p.Cluster.ExistingData == UnequalCopies
	if random.IntN(4) > 0 && !transfersState {
		return
	}
	draw := func(kind Kind) Fault {
		losses := drawCreationHardships(random, &p.Cluster)
		return Fault{Kind: kind, Target: All, Hardships: losses, Duration: drawDuration(random, 200), Seed: random.Uint64()}
	}
	p.Timing.FaultsDuringCreation = true
	p.Faults = slices.Insert(p.Faults, 0, draw(EarlyOutage))
	for count := 0; count < 2 && transfersState && p.Cluster.Servers >= 3 && !p.Has(PersistentSlowness); count++ {
		again := draw(Recreate)
		again.AwaitsService = true
		again.IsDrill = true
		p.Faults = append(p.Faults, again)
	}
}

const longOutageOneIn = 4

// addLongOutage appends 45 to 60 seconds without a quorum, because most faults end before a client's backoff reaches its maximum.
func (p *Plan) addLongOutage(random *rand.Rand) {
	cause := OneOf(random, Hardship{Pause, All}, Hardship{OneOf(random, Pause, Crash), Followers})
	p.Faults = append(p.Faults, Fault{
		Kind: Hardships, Target: All, Hardships: []Hardship{cause}, AwaitsService: true, IsDrill: true,
		Duration: 45*time.Second + drawDuration(random, 15_000), Seed: random.Uint64(),
	})
}

// LongHardshipTime is the duration from which a fault's hardships last long enough to test whether elections,
// log entries or retries pile up.
const LongHardshipTime = 3 * time.Minute

// addLastingHardships appends hardships that stay unchanged for three to five minutes.
func (p *Plan) addLastingHardships(random *rand.Rand) {
	common := []Hardship{drawHardship(random, &p.Cluster, clusterWideHardships)}
	drawn := OneOf(random, common, common, drawHardships(random, &p.Cluster))
	// The manual's promises about slow disks assume default batch and log sizes, and that several commands share a commit.
	if drawn[0].Kind == SlowDisk {
		p.Limits = baseLimits()
		p.Cluster.LogEntries = 1 << 14
		p.Cluster.CommitsEach = false
	}
	p.Faults = append(p.Faults, Fault{
		Kind: Hardships, Target: All, Hardships: drawn,
		AwaitsService: true, IsDrill: true, Duration: LongHardshipTime + drawDuration(random, 120_000), Seed: random.Uint64(),
	})
}
