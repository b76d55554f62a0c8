package server

import (
	"context"
	"math/bits"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// Metrics holds a server's status, its current measurements, and what it has counted since it started.
type Metrics struct {
	Status
	Counters

	// WaitingCommands and WaitingReads are the numbers of commands and reads that the server has accepted and not yet
	// responded to.
	WaitingCommands, WaitingReads int
	// DroppedMessages counts the peers' messages that were dropped because the server's queue was full. RefusedRequests
	// counts the commands and reads that were refused with [ErrBusy] for the same reason.
	DroppedMessages, RefusedRequests uint64
	// Segments is the number of the log's segment files on disk.
	Segments uint32
	// SegmentBytes is the total size of the segment files. LogBytes is the size of the data in the log's entries, and
	// LogBytesLimit is the limit on LogBytes.
	SegmentBytes, LogBytes, LogBytesLimit uint64
	// Recording reports whether the flight recorder is writing: see [Config.JournalBytes].
	Recording bool
	// ClockDrift is how much faster a follower's clock runs than its leader's, as a ratio: 0.0001 is 100 ppm. It is
	// valid only if ClockDriftKnown is true.
	ClockDrift float64
	// ClockDriftKnown reports whether ClockDrift has been measured against the current leader. That takes two minutes
	// within one term.
	ClockDriftKnown bool
	// Leaderships lists the most recent leaders that this server has seen since it started, with the newest last.
	Leaderships []Leadership
	// Peers describes the other members. It is empty unless this server is the leader.
	Peers []PeerMetrics
	// SpareVoters is how many more voters could fail before the cluster loses its quorum. A voter that is silent or
	// [MemberStatus.Stalled] counts as failed already, so the number is negative if no quorum is left. It is 0 unless
	// this server is the leader.
	SpareVoters int
}

// PeerMetrics holds what a leader knows about another member.
type PeerMetrics struct {
	// ID is the peer's member ID.
	ID raft.ID
	// Lag is the number of the leader's entries that the peer is not known to have stored.
	Lag raft.Index
	// Silence is the time since the peer's last message, or since the election if the peer has sent nothing after it.
	Silence time.Duration
	// Waiting is the number of bytes that are queued to be sent to the peer.
	Waiting int
	// Lost counts the messages to the peer that were dropped, because the queue was full or the peer was not connected.
	Lost uint64
}

// Counters holds the counters and histograms of a server. They all begin at zero when the server starts.
type Counters struct {
	// CampaignsByTimeout counts the elections that this server has started because it had no leader, and
	// CampaignsByTransfer those that it has started for a leadership transfer. Pre-votes are not counted.
	CampaignsByTimeout, CampaignsByTransfer uint64
	// Won is the number of elections that this server has won.
	Won uint64
	// Leaderless is the total time for which this server, as a member, has known no leader. A learner that is cut
	// off keeps counting its last leader as known, so that time is not included.
	Leaderless time.Duration
	// Committed, Refused, Unknown, Abandoned and Superseded count the commands that were submitted to this server, by
	// outcome:
	//
	//   - Committed: the command was committed and applied. This includes the server's own commands, such as those of
	//     [Server.Introduce].
	//   - Refused: the server did not propose the command. [Metrics.RefusedRequests] are not included, and neither are
	//     commands that were too long.
	//   - Unknown: the server could not tell whether the command would take effect.
	//   - Abandoned: the caller gave up before the command was proposed.
	//   - Superseded: another leader's entry was committed in the command's place.
	Committed, Refused, Unknown, Abandoned, Superseded uint64
	// SnapshotsTaken counts the snapshots that this server has taken, apart from a founder's first.
	// SnapshotsSent counts those that it has sent completely to a peer, and SnapshotsInstalled those that it has
	// received from a leader and loaded.
	SnapshotsTaken, SnapshotsSent, SnapshotsInstalled uint64
	// CommitTimes measures each command from the call of [Server.Propose] until it is committed. FsyncTimes measures
	// each sync of the disk. ApplyTimes measures how long the state machine takes for each batch of committed entries.
	CommitTimes, FsyncTimes, ApplyTimes Durations
	// ReadTimes measures each read from the call of [Server.Read] until it is served. Its index is the [raft.ReadMode]
	// in which the read was served.
	ReadTimes [raft.Stale + 1]Durations
	// Followed is the latest measurement in CommitTimes whose command belongs to a trace.
	Followed Exemplar
}

// An Exemplar links one measurement in a histogram to the trace that shows how it came about.
type Exemplar struct {
	// Trace is the trace of the measured command. It is zero if no traced command has been measured yet.
	Trace Trace
	// Took is the measured duration.
	Took time.Duration
	// At is the time at which the measurement ended.
	At time.Time
}

// Metrics returns the server's current metrics, as a copy that the caller owns. Like [Server.Status], it contacts no
// other server, and fails only if ctx ends or the server has stopped.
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
	f := &Metrics{Status: m.status(), Counters: m.counters}
	f.WaitingCommands, f.WaitingReads = m.proposals.count(), m.reads.count()
	f.Segments, f.SegmentBytes = m.log.Segments()
	f.LogBytes = m.logSize().Bytes
	f.LogBytesLimit = m.limits.usual.Bytes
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

// spareVoters returns by how many the voters in heard exceed a majority of all voters. It is negative if they fall
// short.
func spareVoters(heard, voters raft.MemberSet) int {
	return bits.OnesCount64(uint64(heard&voters)) - (bits.OnesCount64(uint64(voters))/2 + 1)
}
