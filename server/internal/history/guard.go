package history

import (
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

// Answered gives the guard a peer's answer, and returns an error if the directory is refused, now or since earlier.
func (k *Keeper) Answered(a oldcopy.Answer, n *raft.Node) error {
	k.mutex.Lock()
	finding, do := k.guard.Answered(a, oldcopy.LogOf(n))
	if finding.Reason != oldcopy.NotOlder {
		k.refusal = explain(a, finding)
	}
	k.mutex.Unlock()
	if do.Save {
		k.Save()
	}
	return k.Refused()
}

// Update gives the guard the time and the state of the node.
func (k *Keeper) Update(now raft.Instant, n *raft.Node) oldcopy.Effects {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.guard.RecordAcknowledged(n)
	return k.guard.Update(now, oldcopy.LogOf(n))
}

// Admitted is [oldcopy.Guard.Admitted].
func (k *Keeper) Admitted() bool {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.guard.Admitted()
}

// Wait is [oldcopy.Guard.Wait].
func (k *Keeper) Wait(now raft.Instant) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.guard.Wait(now)
}

// Deadline is [oldcopy.Guard.Deadline].
func (k *Keeper) Deadline() raft.Instant {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.guard.Deadline()
}

// Report is [oldcopy.Guard.Report].
func (k *Keeper) Report(n *raft.Node) oldcopy.Report {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.guard.Report(oldcopy.LogOf(n))
}

// RecordOf is [oldcopy.Guard.RecordOf].
func (k *Keeper) RecordOf(peer raft.Member) oldcopy.PeerRecord {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.guard.RecordOf(peer)
}

// PeerConnected is [oldcopy.Guard.PeerConnected].
func (k *Keeper) PeerConnected(peer raft.Member, answer oldcopy.PeerRecord, r oldcopy.Report) (oldcopy.Effects, bool) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.guard.PeerConnected(peer, answer, r)
}

// PeerReported is [oldcopy.Guard.PeerReported].
func (k *Keeper) PeerReported(peer raft.Member, r oldcopy.Report) (oldcopy.Effects, bool) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.guard.PeerReported(peer, r)
}

// PeerDowngraded is [oldcopy.Guard.PeerDowngraded].
func (k *Keeper) PeerDowngraded(peer raft.Member) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.guard.PeerDowngraded(peer)
}

// Superseded is [oldcopy.Guard.Superseded].
func (k *Keeper) Superseded(peer raft.Member, of oldcopy.Generation) bool {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.guard.Superseded(peer, of)
}

// BeforeReceive is [oldcopy.Guard.BeforeReceive].
func (k *Keeper) BeforeReceive(m *raft.Message, n *raft.Node) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.guard.BeforeReceive(m, n)
}
