package server

import (
	"context"
	"math/bits"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// Metrics are a server's state, and what it has counted since it started.
type Metrics struct {
	Status
	Tally

	// WaitingCommands and WaitingReads have no answer yet.
	WaitingCommands, WaitingReads int
	// DroppedMessages of peers, and RefusedRequests of clients, have found the server's queue full.
	DroppedMessages, RefusedRequests uint64
	// Segments of the log, with SegmentBytes, are on disk. LogBytes of data are in the log's
	// entries, and LogBytesMost is the limit.
	Segments                             uint32
	SegmentBytes, LogBytes, LogBytesMost uint64
	// Recording: the flight recorder is writing.
	Recording bool
	// ClockDrift is how much faster this server's clock runs than its leader's, as a ratio. It is
	// known after two minutes.
	ClockDrift      float64
	ClockDriftKnown bool
	// Leaderships are the latest ones since this server started, the newest last.
	Leaderships []Leadership
	// Peers are the other members, as a leader sees them.
	Peers []PeerMetrics
	// SpareVoters is how many of the voters that can acknowledge a leader's writes could fail without the
	// loss of the majority. It is negative if there is no majority.
	SpareVoters int
}

// PeerMetrics are what a leader knows about another member.
type PeerMetrics struct {
	ID raft.ID
	// Lag is the number of the leader's entries that the peer is not known to have.
	Lag raft.Index
	// Silence is the time since the last message from the peer.
	Silence time.Duration
	// Waiting is the number of queued bytes, and Lost the number of messages that were dropped.
	Waiting int
	Lost    uint64
}

// A Tally holds the counters and histograms of a server.
type Tally struct {
	// Campaigns of this server, after an election timeout or by a leadership transfer.
	CampaignsByTimeout, CampaignsByTransfer uint64
	// Won is the number of elections that this server has won.
	Won uint64
	// Leaderless is the total time without a known leader.
	Leaderless time.Duration
	// Commands by outcome. Abandoned: cancelled by the caller before they were proposed. Superseded:
	// another leader's entries were committed in their place.
	Committed, Refused, Unknown, Abandoned, Superseded uint64
	// Snapshots that this server has taken, sent to a peer completely, and received and loaded.
	SnapshotsTaken, SnapshotsSent, SnapshotsInstalled uint64
	// CommitTimes are from the call of Propose until the command is committed, FsyncTimes those of the
	// disk, ApplyTimes those of the state machine for each group of committed entries, and ReadTimes,
	// by mode, from the call of Read until it is served.
	CommitTimes, FsyncTimes, ApplyTimes Durations
	ReadTimes                           [raft.Stale + 1]Durations
	// Followed is the latest of CommitTimes that belongs to a trace.
	Followed Exemplar
}

// An Exemplar is a duration, and the trace that shows how it came about.
type Exemplar struct {
	Trace Trace // zero: there is none yet
	Took  time.Duration
	At    time.Time
}

// Metrics returns the server's present metrics.
func (s *Server) Metrics(ctx context.Context) (*Metrics, error) {
	var f *Metrics
	err := s.inLoop(ctx, func(m *mainLoop) { f = m.metrics() })
	if err != nil {
		return nil, err
	}
	f.DroppedMessages, f.RefusedRequests = s.events.overflow()
	return f, nil
}

func (m *mainLoop) metrics() *Metrics {
	f := &Metrics{Status: m.status(), Tally: m.counters}
	f.WaitingCommands, f.WaitingReads = m.proposals.count(), m.reads.count()
	f.Segments, f.SegmentBytes = m.log.Segments()
	f.LogBytes, f.LogBytesMost = m.log.Bytes()
	if !m.running {
		return f
	}
	f.Leaderships = slices.Clone(m.leaders.leaderships)
	f.Recording = m.recorder != nil && m.recorder.output != nil
	drift := &m.leaders.clockDrift
	f.ClockDrift, f.ClockDriftKnown = drift.ratio, drift.known && drift.leader == f.Leader
	if m.leaders.lastRole.leader == 0 {
		f.Leaderless += time.Since(m.leaders.lastRoleAt)
	}
	if f.Role == raft.Leader {
		m.addPeerMetrics(f)
	}
	return f
}

// addPeerMetrics adds what a leader knows about its peers.
func (m *mainLoop) addPeerMetrics(f *Metrics) {
	configuration, _ := m.driver.Node().Configuration()
	var heard, stalled raft.MemberSet
	for slot := range configuration.Members {
		bit, id := raft.MemberSet(1)<<slot, configuration.Members[slot].ID
		if m.health.isStalled(slot, configuration.Members[slot]) {
			stalled |= bit
		}
		switch {
		case configuration.AllMembers()&bit == 0:
			continue
		case configuration.Members[slot] == f.Identity.Self:
			heard |= bit
			continue
		}
		peer := PeerMetrics{ID: id, Lag: f.Last - min(f.Last, m.driver.Node().Match(slot)), Silence: m.leaders.silence(id)}
		if l := m.transport.byPeer[id]; l != nil {
			peer.Waiting, peer.Lost = l.QueueMetrics()
		}
		if m.leaders.hears(id) {
			heard |= bit
		}
		f.Peers = append(f.Peers, peer)
	}
	f.SpareVoters = spareVoters(heard&^stalled, configuration.Voters)
	if configuration.Outgoing != 0 {
		f.SpareVoters = min(f.SpareVoters, spareVoters(heard&^stalled, configuration.Outgoing))
	}
}

// spareVoters returns by how many the voters that are heard from exceed a majority.
func spareVoters(heard, voters raft.MemberSet) int {
	return bits.OnesCount64(uint64(heard&voters)) - (bits.OnesCount64(uint64(voters))/2 + 1)
}
