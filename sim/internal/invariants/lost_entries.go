package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// checkRepair checks that the data which replaces a damaged entry equals the entry's original data.
func (c *Checker) checkRepair(d *storage.Disk, e *raft.Entry) {
	c.Coverage[coverage.Repairs]++
	c.Evaluated[rules.AtRepair]++
	log := &d.WrittenLog
	if e.Index <= log.Base || e.Index > log.Last || referencelog.HashEntry(log.At(e.Index-1).Hash, e) != log.At(e.Index).Hash {
		c.Fail("repair", "server %d repairs entry %d of term %d with different data than the entry had",
			d.Owner.ID, e.Index, e.Term)
	}
}

// checkNoLostBody checks that a server acknowledges no uncommitted entry that is damaged on its disk. Otherwise the
// leader would count a replica that does not exist, and a committed entry could be lost. It also records the highest
// index that the server has acknowledged.
func (c *Checker) checkNoLostBody(s *cluster.Server, reply *raft.Message) {
	c.Evaluated[rules.AtEntryDataCheck]++
	d := &s.Disk
	if lost := d.FirstLost(s.LastState.Commit, reply.Index); lost > s.Driver.Node().Commit() {
		c.Fail("lost-body",
			"server %d tells server %d that it has the entries up to %d, but entry %d is damaged and not known to be committed",
			s.ID, reply.To.ID, reply.Index, lost)
	}
	d.Acknowledged = max(d.Acknowledged, reply.Index)
}
