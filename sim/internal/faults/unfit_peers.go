package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
)

// reportUnfitPeers tells the leader that a random set of members is unfit to lead. It also hangs the leader's disk,
// because only a leader with a slow disk looks at that set.
func (f *Faults) reportUnfitPeers() {
	leader := f.Leader
	if leader == nil || !leader.Responsive() {
		return
	}
	f.Coverage[coverage.HungDisks]++
	leader.Disk.HungUntil = max(leader.Disk.HungUntil, f.Now+f.FaultLength())
	leader.Driver.PeersUnfit(raft.MemberSet(f.Decisions.Draw(1 << f.Count)))
	leader.AfterDriverCall()
}
