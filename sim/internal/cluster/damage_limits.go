package cluster

import (
	"math/bits"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/membership"
)

// The damage limits ("Survivable damage" in sim/README.md) say which disk damage the cluster must
// survive. Either the store repairs such damage, by itself or with data from peers, or the store can't be opened at the
// next restart and the server joins again with an empty disk. Beyond the limits, the cluster may become unavailable,
// but must still not return wrong data.
//
//  1. Redundant data may always be damaged: one copy of a batch's header, the identity file,
//     unused bytes.
//  2. An entry's data (its body) may be lost if the entry is committed and intact on enough
//     other servers (CopiesRequired), or if it is neither committed nor acknowledged. Fewer than half of
//     the voters may lack data.
//  3. Damage to irreplaceable data (both copies of a header, a snapshot) costs a server
//     its disk. It is allowed if the cluster can continue without that server.
//  4. A write in progress may lose a body on one server, while nothing else is damaged.
//  5. The last batch known to be durable is spared, because no log can distinguish
//     damage to it from a torn write (storage/wal/README.md).

// DiskLossPending reports whether a server has lost its disk and has not been replaced yet, or will lose its disk at
// its next start.
func (c *Cluster) DiskLossPending() bool {
	return c.Unreplaced || slices.ContainsFunc(c.Servers[:c.Count], func(s *Server) bool {
		return s.Disk.Unrecoverable || s.OldCopyCheck.restored != nil
	})
}

// CopiesRequired returns how many other servers must have an intact copy of a committed entry before a fault may damage
// the entry. With Options.LoseAllButOneCopy one copy is enough, because ToleratesDamage then allows no further damage
// until the entry is repaired.
func (c *Cluster) CopiesRequired() int {
	if c.Options.LoseAllButOneCopy {
		return 1
	}
	return 2
}

// ToleratesDamage reports whether a fault may damage entries on one more server. Among other conditions, no server may
// use a joint configuration, and the damaged and the permanently failed servers must remain fewer than half of the
// voters of each configuration. The other voters can then elect a leader with a complete log.
func (c *Cluster) ToleratesDamage() bool {
	if c.DiskLossPending() || c.Leader == nil || (c.Options.LoseAllButOneCopy && c.DamagedServers() > 0) {
		return false
	}
	damaged := c.DamagedServers() + 1
	for _, s := range c.Servers[:c.Count] {
		config := &s.LastState.Configuration
		voters := len(membership.Voters(config))
		if config.Outgoing != 0 || (voters > 0 && 2*(damaged+c.deadVoters(config)) >= voters) {
			return false
		}
	}
	return true
}

// ToleratesDiskLoss reports whether the cluster can lose any one disk (damage limit 3). This requires ToleratesDamage,
// and a leader that has committed an entry of its own term and a configuration of at least three voters. In addition,
// no running server may have a higher term than the leader.
func (c *Cluster) ToleratesDiskLoss() bool {
	leader := c.Leader
	if !c.ToleratesDamage() || !leader.Up || c.Incarnations > 60 {
		return false
	}
	n := leader.Driver.Node()
	configuration, index := n.Configuration()
	log := &leader.Disk.WrittenLog
	if n.Role() != raft.Leader || configuration.Outgoing != 0 || index > n.Commit() ||
		len(membership.Voters(configuration)) < 3 || log.At(n.Commit()).Term != n.Term() {
		return false
	}
	for _, s := range c.Servers[:c.Count] {
		if s.Up && s.Driver.Node().Term() > n.Term() {
			return false
		}
	}
	return true
}

// IntactCopies counts the other servers that have an intact copy of the server's entry at index.
func (c *Cluster) IntactCopies(server *Server, index raft.Index) int {
	count := 0
	for _, s := range c.Servers[:c.Count] {
		if server.CanFetchFrom(s, index) {
			count++
		}
	}
	return count
}

// CanFetchFrom reports whether other has an intact copy of this server's entry at index, in its log or its snapshot.
func (s *Server) CanFetchFrom(other *Server, index raft.Index) bool {
	durable := &other.Disk.DurableLog
	return other != s && !other.Disk.Unrecoverable && !other.Dead && index <= durable.Last &&
		!slices.Contains(other.Disk.LostBodies, index) &&
		(index <= durable.Base || durable.At(index).Hash == s.Disk.WrittenLog.At(index).Hash)
}

// DamagedServers counts the servers that have a damaged entry.
func (c *Cluster) DamagedServers() int {
	count := 0
	for _, s := range c.Servers[:c.Count] {
		if len(s.Disk.LostBodies) > 0 {
			count++
		}
	}
	return count
}

// Survivors returns the servers that have not failed permanently.
func (c *Cluster) Survivors() SurvivingQuorum {
	var alive SurvivingQuorum
	for _, s := range c.Servers[:c.Count] {
		if !s.Dead {
			alive |= 1 << s.Slot
		}
	}
	return alive
}

// ConfigurationSettled reports whether there is a leader whose configuration is committed and not
// joint.
func (c *Cluster) ConfigurationSettled() bool {
	if c.Leader == nil || !c.Leader.Up {
		return false
	}
	n := c.Leader.Driver.Node()
	configuration, index := n.Configuration()
	return n.Role() == raft.Leader && configuration.Outgoing == 0 && index <= n.Commit()
}

// deadVoters counts the voters of a configuration that have failed permanently.
func (c *Cluster) deadVoters(config *raft.Configuration) int {
	if !c.AnyDead {
		return 0
	}
	return bits.OnesCount16(uint16(c.VotersOf(config, func(s *Server) bool { return s.Dead })))
}
