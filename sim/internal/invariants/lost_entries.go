package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// checkRepair checks that a body that is put back is the one that was lost.
func (c *Checker) checkRepair(d *storage.Disk, e *raft.Entry) {
	c.Coverage[coverage.Repairs]++
	c.Evaluated[rules.AtRepair]++
	log := &d.WrittenLog
	if e.Index <= log.Base || e.Index > log.Last || referencelog.HashEntry(log.At(e.Index-1).Hash, e) != log.At(e.Index).Hash {
		c.Fail("repair", "server %d puts back another body of entry %d of term %d than it had", d.Owner.ID, e.Index, e.Term)
	}
}

// checkNoLostBody records an acknowledgement, and checks that it covers no uncommitted entry
// whose body is lost. With one replica fewer than the leader counts, the entry might be lost for
// good.
func (c *Checker) checkNoLostBody(s *cluster.Server, reply *raft.Message) {
	c.Evaluated[rules.AtEntryDataCheck]++
	d := &s.Disk
	if lost := d.FirstLost(s.LastState.Commit, reply.Index); lost > s.Driver.Node().Commit() {
		c.Fail("lost-body",
			"server %d tells %d that it has the entries up to %d, but has lost the body of %d, which it does not know to be committed",
			s.ID, reply.To.ID, reply.Index, lost)
	}
	d.Acknowledged = max(d.Acknowledged, reply.Index)
}
