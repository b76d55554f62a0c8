package options

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// chooseSevereFaults adds rare, severe faults to every fourth seed. They have their own source of
// decisions, so all other seeds stay unchanged.
func (o *Options) chooseSevereFaults(seed uint64, founders int) {
	t := decisions.Random(runhash.Mix(seed, 0x6469736173746572))
	if t.Draw(4) != 3 {
		return
	}
	if t.Draw(2) == 1 {
		o.PermanentFailures = uint32(pick(&t, 1, 3))
		o.Changes = max(o.Changes, 3)
		o.Spares = max(o.Spares, 1)
	}
	if t.Draw(2) == 1 {
		if o.Store != LogStore {
			o.useLog(&t)
		}
		o.OldDisks, o.UnsurvivableDamage = uint32(pick(&t, 9, 27)), false
	}
	o.UnequalTimeouts = t.Draw(4) == 3
	if t.Draw(4) == 3 { // the largest message takes from a hundredth to a quarter of an election timeout
		o.LinkBandwidth = uint32(uint64(o.MaxMessageBytes) * Millisecond * pick(&t, 4, 20, 100) / o.ElectionTimeout)
	}
	if t.Draw(4) == 3 && !o.UnsurvivableDamage {
		o.LoseAllButOneCopy, o.EntryCorruptions, o.HealQuorumOnly = true, 27, decisions.Million
	}
	if t.Draw(4) == 3 && founders == 0 {
		o.Nodes = uint8(pick(&t, 1, 2, 6, raft.MaxMembers))
	}
}
