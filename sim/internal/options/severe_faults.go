package options

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// chooseSevereFaults gives up to a quarter of the seeds severe faults or unusual settings, such as permanent failures,
// rolled-back disks or a one-server cluster. It draws from its own random source, so that the other seeds are not
// affected. It changes the size of the cluster only if nodes is 0, which means that the caller has asked for no size.
func (o *Options) chooseSevereFaults(seed uint64, nodes int) {
	random := decisions.Random(runhash.Mix(seed, 0x6469736173746572))
	if random.Draw(4) != 3 {
		return
	}
	if random.Draw(2) == 1 {
		o.PermanentFailures = uint32(pick(&random, 1, 3))
		o.Changes = max(o.Changes, 3)
		o.Spares = max(o.Spares, 1)
	}
	if random.Draw(2) == 1 {
		if o.Store != LogStore {
			o.useLogStore(&random)
		}
		o.OldDisks = uint32(pick(&random, 9, 27))
		o.UnsurvivableDamage = false
	}
	o.UnequalTimeouts = random.Draw(4) == 3
	// With this bandwidth, the largest message takes between a hundredth and a quarter of an election timeout.
	if random.Draw(4) == 3 {
		o.LinkBandwidth = uint32(uint64(o.MaxMessageBytes) * Millisecond * pick(&random, 4, 20, 100) / o.ElectionTimeout)
	}
	if random.Draw(4) == 3 && !o.UnsurvivableDamage {
		o.LoseAllButOneCopy = true
		o.EntryCorruptions = 27
		o.HealQuorumOnly = decisions.Million
	}
	if random.Draw(4) == 3 && nodes == 0 {
		o.Nodes = uint8(pick(&random, 1, 2, 6, raft.MaxMembers))
	}
}
