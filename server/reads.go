package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// reads are the reads that wait for their turn.
type reads struct {
	arrived []*request // since the core was last asked for a read point
	waiting []*request // for their read points, oldest first

	clockStop clockStop
}

// startReads asks the core for the read points of the reads that have arrived. Consecutive reads of one mode share one:
// all of them arrived before the core is asked.
func (m *mainLoop) startReads() {
	var point raft.ReadPoint
	var refused *Error
	for i, r := range m.reads.arrived {
		if r.staleness > 0 && !m.isFresh(r.staleness) || r.mode == raft.Lease && m.config.distrustsClock() {
			r.mode = raft.Linearizable
		}
		if i == 0 || r.mode != m.reads.arrived[i-1].mode {
			point, refused = m.readPoint(r.mode)
		}
		if refused != nil {
			r.answer(nil, refused)
			continue
		}
		r.point = point
		m.reads.waiting = append(m.reads.waiting, r)
	}
	clear(m.reads.arrived)
	m.reads.arrived = m.reads.arrived[:0]
}

// readPoint returns what a read that starts now must wait for.
func (m *mainLoop) readPoint(mode raft.ReadMode) (raft.ReadPoint, *Error) {
	if mode > raft.Stale { // the core would serve it like a stale read
		return raft.ReadPoint{}, &Error{Err: errReadMode}
	}
	if !m.running {
		return raft.ReadPoint{}, m.refusal(raft.EmptyStore)
	}
	if m.divergence.unverified.index != 0 {
		return raft.ReadPoint{}, &Error{Code: raft.NoLeader, Err: errUnverified}
	}
	point, refusal := m.driver.Read(mode)
	if refusal.Code == raft.OK && mode == raft.Lease && !m.canUseLease() {
		refusal.Code = raft.NoLease
	}
	if refusal.Code != raft.OK {
		return point, m.refusal(refusal.Code)
	}
	return point, nil
}

// isFresh reports whether everything that was committed until the given time ago is applied.
func (m *mainLoop) isFresh(staleness time.Duration) bool {
	since, index := m.driver.Node().Fresh()
	isRecent := since != 0 && m.config.host.clock.Now()-since <= raft.Instant(staleness)
	return since >= m.lastClockStop() && isRecent && m.state.applied >= index
}

// answerReads serves the reads whose points are reached, and refuses those that can't be served here. Reads that share a
// point share the outcome, so it is determined once for each group.
func (m *mainLoop) answerReads() {
	if len(m.reads.waiting) == 0 {
		return
	}
	var last raft.ReadPoint
	outcome, redirect := raft.ReadLost, false
	now, noLeader := time.Now(), m.lostLeaderContact()
	m.reads.waiting = removeAnswered(m.reads.waiting, func(r *request) bool {
		if outcome == raft.ReadLost || r.point != last {
			last, outcome = r.point, m.driver.Resolve(&r.point)
			if outcome == raft.ReadPending && noLeader {
				outcome = raft.ReadLost
			}
			redirect = outcome == raft.ReadPending && m.missesEntries(&r.point, now.Sub(r.since))
		}
		switch outcome {
		case raft.ReadReady:
			r.serve()
			m.counters.ReadTimes[r.mode].add(now.Sub(r.since))
		case raft.ReadLost:
			r.answer(nil, &Error{Code: raft.NotLeader, Err: errLeaderChanged})
		case raft.ReadPending:
			if redirect {
				r.answer(nil, m.refusal(raft.NotLeader))
			}
			return redirect
		}
		return true
	})
}

// lostLeaderContact reports whether this server has heard no leader for two election timeouts. The core notices that
// itself only where it may campaign: a learner or a removed member keeps the last leader that it knew.
func (m *mainLoop) lostLeaderContact() bool {
	n := m.driver.Node()
	return n.Role() != raft.Leader && m.silence(n.Leader().ID) >= 2*m.config.ElectionTimeout
}

// missesEntries reports whether a read needs entries that this server has no space for, or has not received within an
// election timeout. Other servers have them.
func (m *mainLoop) missesEntries(point *raft.ReadPoint, waited time.Duration) bool {
	if !m.isLogFull() && waited < m.config.ElectionTimeout {
		return false
	}
	n := m.driver.Node()
	index, outcome := n.Resolve(point)
	return outcome == raft.ReadReady && index > n.Last()
}

// refusal returns the error for a code of the core's, with the leader if it is another server.
func (m *mainLoop) refusal(code raft.Code) *Error {
	err := &Error{Code: code}
	if m.running {
		n := m.driver.Node()
		if leader := n.Leader(); leader != n.Self() {
			err.Leader = leader.ID
			err.LeaderAddress = m.addresses.of(leader.ID).client
		}
	}
	return err
}
