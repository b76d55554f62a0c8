package oldcopy

import "github.com/driftless-raft/driftless/raft"

// An Admission keeps a starting server out of the cluster until its peers have
// reported what they remember of its store. The zero value waits for no peer.
type Admission struct {
	silent   raft.MemberSet // peers that have not reported yet
	answered raft.MemberSet // peers whose report showed no old copy
	until    raft.Instant
}

// Begin starts waiting for peers. The caller assigns one slot to each server.
func (a *Admission) Begin(peers raft.MemberSet) { *a = Admission{silent: peers} }

// Pending reports whether the server must still wait.
func (a *Admission) Pending() bool { return a.silent != 0 }

// Silent returns the peers that have not reported yet.
func (a *Admission) Silent() raft.MemberSet { return a.silent }

// Wait returns the deadline for reports. Call it as soon as peers can answer,
// and again at the deadline to end the wait. The wait is one election timeout,
// because the core would not campaign earlier anyway.
func (a *Admission) Wait(now raft.Instant, electionTimeout raft.Duration) (until raft.Instant) {
	switch {
	case a.until == 0:
		a.until = now + raft.Instant(electionTimeout)
	case now >= a.until:
		a.silent = 0
	}
	return a.until
}

// Answered records that a peer's report showed no old copy.
func (a *Admission) Answered(peer raft.MemberSet) {
	a.silent &^= peer
	a.answered |= peer
}

// ObserveMessage ends the wait early on a message from a leader that has reported,
// because a leader has all committed entries (§3.6.3). The other peers still
// report, and the caller stops the server if one of them reveals an old copy.
func (a *Admission) ObserveMessage(m *raft.Message, from raft.MemberSet, term raft.Term) {
	leads := m.Kind == raft.Heartbeat || m.Kind == raft.Append || m.Kind == raft.SnapshotChunk
	if leads && m.Term >= term && a.answered&from != 0 {
		a.silent = 0
	}
}
