package world

import (
	"math/bits"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// This file determines when the manual promises that clients are served despite hardships, which are faults that last until the
// simulator repairs them. The answer depends mainly on the injected faults, and not on whether the servers make progress, because a
// cluster that stalls through a bug would otherwise be excused for stalling.

// MachineHardships records the persistent faults of one machine. The fields are counters, because hardships may overlap.
type MachineHardships struct {
	// Outages counts the persistent faults that keep the server from being part of a quorum, such as being down or frozen.
	Outages int
	// Partitions counts the network partitions between this server and one other server.
	Partitions int
	// While ClosedClientPort or ClosedPeerPort is positive, new connections to that port are refused.
	ClosedClientPort, ClosedPeerPort int
	// While FailingSnapshots is positive, a custom state machine fails to save its state.
	FailingSnapshots int
	// HasFailedToSave says that FailingSnapshots has made a snapshot fail since that hardship last began.
	HasFailedToSave bool
	// Unreachable lists the hosts of the clients that can't reach this machine.
	Unreachable []string
	// GetsPeerAddresses says that the server is started with the current addresses of all members.
	GetsPeerAddresses bool

	isVoter   bool          // The server knows that it is a voter in a configuration with all intended members.
	checkedAt time.Duration // checkedAt is the last time at which the server would have passed a load balancer's health check.
}

// ClusterHardships records the persistent faults of the whole cluster, from which the deadlines for serving clients follow.
type ClusterHardships struct {
	// HasHardships says that one of the faults that World.ActiveFaults counts is a group of persistent faults (hardships). Unlike
	// other faults, hardships don't excuse a cluster that has a quorum from serving its clients.
	HasHardships bool
	// FailoverAllowance is how long clients may go unserved because of the current persistent faults. It is a sum, because
	// docs/program/failover.md adds up the failover times of faults that overlap.
	FailoverAllowance time.Duration

	hardshipChangedAt  time.Duration
	timeoutRestartedAt time.Duration // This is the time of the last call of [World.RestartAwaitTimeout].
	// outageFrom and outageUntil delimit the latest period in which the cluster had no quorum.
	outageFrom, outageUntil time.Duration
	transientFaultAt        time.Duration // transientFaultAt is the last time at which a transient fault was active.
}

func (m *Machine) noteMembers(n *raft.Node) {
	members, configured := n.Configuration()
	isComplete := members.Outgoing == 0 && members.Voters&members.Find(n.Self()) != 0 &&
		bits.OnesCount(uint(members.Voters)) == len(m.world.Members())
	m.isVoter = isComplete && (m.isVoter || configured <= n.Commit())
}

func (m *Machine) countsForQuorum() bool {
	return m.Outages == 0 && m.isVoter && m.Process != nil
}

// CanServe reports whether this machine can serve a client on the given host, provided that the cluster has a quorum.
// A server that is still opening its directory can't, and on a slow disk that takes many syncs.
func (m *Machine) CanServe(client string) bool {
	hasOpened := m.Process != nil && m.Process.Service != nil
	return hasOpened && m.countsForQuorum() && m.Partitions == 0 && m.ClosedClientPort == 0 && !slices.Contains(m.Unreachable, client)
}

// HasQuorum reports whether a majority of the members are running voters that no persistent fault has put out of service.
func (w *World) HasQuorum() bool {
	members := w.Members()
	return 2*len(slices.DeleteFunc(slices.Clone(members), (*Machine).countsForQuorum)) < len(members)
}

// IsLeaderPortClosed reports whether the leader's client port is closed, so that it keeps leading but can receive no new connections
// from clients, or from servers that forward requests.
func (w *World) IsLeaderPortClosed() bool {
	return slices.ContainsFunc(w.Members(), func(m *Machine) bool {
		return m.ClosedClientPort > 0 && m.Process != nil && m.Process.observer.leads
	})
}

// NoteHardshipChange records that the set of persistent faults has just changed. cost is the failover time that the change adds to
// FailoverAllowance, and is negative if a repair takes that time back.
func (w *World) NoteHardshipChange(cost time.Duration) {
	w.hardshipChangedAt = w.Now()
	w.RestartAwaitTimeout()
	w.FailoverAllowance += cost
}

// RestartAwaitTimeout restarts the timeout of all pending calls of [World.Await]. It is called while persistent faults are in
// effect, because the awaited condition may not come true before those faults are repaired.
func (w *World) RestartAwaitTimeout() { w.timeoutRestartedAt = w.Now() }

// updateFaultTimes records the current time as the last time of a transient fault, of a missing quorum, and of a passed health
// check of each member, wherever that applies now. [World.MonitorAvailability] calls it ten times a second.
func (w *World) updateFaultTimes() {
	now, transientFaults := w.Now(), w.ActiveFaults
	if w.HasHardships {
		transientFaults--
	}
	w.transientFaultAt = max(w.transientFaultAt, min(now, w.failuresAllowedUntil.Sub(w.begun)))
	if transientFaults > 0 {
		w.transientFaultAt = now
	}
	if !w.HasQuorum() {
		if now-w.outageUntil > time.Second {
			w.outageFrom = now
		}
		w.outageUntil = now
	}
	for _, m := range w.Members() {
		if m.Outages == 0 && m.ClosedClientPort == 0 {
			m.checkedAt = now
		}
	}
}

// LastFaultChange returns the last time at which a transient fault was active, or a hardship began or ended.
func (w *World) LastFaultChange() time.Duration {
	w.updateFaultTimes()
	return max(w.transientFaultAt, w.hardshipChangedAt)
}

// AfterBackoff returns the time until which a client may still be backing off after an outage, according to docs/program/failover.md.
func AfterBackoff(outageFrom, outageUntil time.Duration) time.Duration {
	const backoffMax = 10 * time.Second
	return outageUntil + min(max(0, outageUntil-outageFrom), backoffMax)
}

// FailoverStart returns the time from which the manual's failover times are measured. This time lies in the future while clients may
// still be backing off after a loss of quorum.
func (w *World) FailoverStart() time.Duration {
	return max(w.LastFaultChange(), AfterBackoff(w.outageFrom, w.outageUntil))
}

// LastTransientFault returns the last time at which a transient fault, that is, any fault other than a hardship, was active.
func (w *World) LastTransientFault() time.Duration { return w.transientFaultAt }

// HasSlowDisks reports whether a fault adds a fixed delay (Machine.SyncDelay) to the syncs of some member's disk.
func (w *World) HasSlowDisks() bool {
	return slices.ContainsFunc(w.Members(), func(m *Machine) bool { return m.SyncDelay > 0 })
}
