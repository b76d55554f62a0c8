package applier

import (
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/raft"
)

// These methods show the applier's state to the simulator. In any other binary they compile to nothing.

func (a *Applier) probeApplying(e *raft.Entry) {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) {
			o.Invariant(e.Index <= a.driver.Node().Commit(), "only committed entries are applied")
			o.Applying(a.probedReplica(o), e)
		})
	}
}

func (a *Applier) probeApplied(e *raft.Entry, response []byte) {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) { o.Applied(a.probedReplica(o), e, response) })
	}
}

func (a *Applier) probeLoaded() {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) {
			var stored raft.Stored
			a.log.Stored(&stored)
			replica := a.probedReplica(o)
			if stored.Snapshot.Index == replica.Applied {
				replica.SnapshotTerm = stored.Snapshot.Term
			}
			o.Loaded(replica)
		})
	}
}

func (a *Applier) probedReplica(o probe.Observer) *probe.Replica {
	o.Invariant(!a.standIn.working && len(a.standIn.parts) == 0, "one goroutine at a time works on the loop's parts")
	s := a.state
	return &probe.Replica{
		Cluster: a.database.head.Identity.Cluster, Applied: s.Applied, Machine: s.hosted, Ahead: s.batchEnd > s.Applied,
		Release: s.ClusterVersion, MachineVersion: s.MachineVersion, Metadata: s.appendMetadata(nil, s.format().Version),
	}
}
