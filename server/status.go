package server

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A Status is a server's view of itself and its cluster.
type Status struct {
	// Identity is zero where the server belongs to no cluster.
	Identity raft.Identity
	Role     raft.Role
	Term     raft.Term
	Leader   raft.Member // of the term; zero if it is not known, or was silent for two election timeouts
	// The log holds the entries from First to Last. It is durable up to Durable, and known to be
	// committed up to Commit. The state machine has applied it up to Applied.
	First, Last, Durable, Commit, Applied raft.Index
	// Snapshot is the last entry that the newest durable snapshot contains. Like First, it rises only once a crash
	// can't undo that.
	Snapshot raft.Index
	// Release is the feature level that is in force: see [Server.FinalizeUpgrade].
	// NewestRelease is the newest feature level that this program supports.
	Release, NewestRelease uint32
	// MachineVersion is the one in force: see [statemachine.Versioned].
	MachineVersion uint32
	// FirstLeader: this server is the first leader of a new cluster. It is about to set the first
	// feature level.
	FirstLeader bool
	// Replaying: it leads, but has not applied all that earlier leaders have committed. Its data, Release and
	// MachineVersion may be old.
	Replaying bool
	// Members are those of the newest configuration in the log. Settled: that configuration is
	// committed, and not joint.
	Members []MemberStatus
	Settled bool
	// DialledBy are the client addresses of the servers that have dialled this one in the last 8 seconds, if it
	// belongs to no cluster. They take it for a member of theirs.
	DialledBy []string
	// JustStarted: it belongs to no cluster, and has listened too briefly for a leader to have dialled it.
	JustStarted bool
	// Impairments are what is slow or stuck at this server.
	Impairments []Impairment
}

// A MemberStatus is what a server knows about a member, itself included.
type MemberStatus struct {
	raft.Member
	// Voter: it votes in the new half of the configuration. Outgoing: it votes in the old half of a joint
	// configuration. Learner: it does not vote.
	Voter, Outgoing, Learner bool
	// Match is the last entry that the leader knows to be durable there.
	Match raft.Index
	// Heard: it has sent something within two election timeouts. A leader hears from all that run.
	Heard bool
	// Address is its address for peers, and ClientAddress the one for clients; empty if they are
	// not known.
	Address, ClientAddress string
	// NewestRelease is the newest feature level that its program supports, and Version the program's own
	// [Config.Version]; 0 and empty if they are not known. Programs up to 0.6.0 don't tell their version.
	NewestRelease uint32
	Version       string
	// NewestMachineVersion is the newest that its state machine supports; 0 if that is not known.
	NewestMachineVersion uint32
	// Equal is the newest index at which its data is known to be the same as this server's. Differs is the
	// index at which its data was found to be different, or 0. Data is compared since feature level 2.
	// For this server itself, it is a difference from any peer, also before a restart, until a majority confirms its data.
	Equal, Differs raft.Index
	// Stalled: it is heard, but acknowledges no writes, because its disk or machine hangs, its disk is full, or it is far
	// behind. A server knows that of itself, and a leader of all.
	Stalled bool
	// Restarts is how often this server has seen it restart in the last ten minutes.
	Restarts int
}

// Status returns the server's view of itself and its cluster.
func (s *Server) Status(ctx context.Context) (Status, error) {
	var status Status
	err := s.inLoop(ctx, func(m *mainLoop) { status = m.status() })
	return status, err
}

func (m *mainLoop) status() Status {
	m.log.Stored(&m.stored)
	status := Status{Identity: m.stored.Identity, Release: m.state.ClusterVersion, NewestRelease: m.config.host.newestClusterVersion}
	if status.Identity.Cluster == 0 {
		dialledBy, listened := m.acceptor.Refused.DialledBy()
		status.DialledBy, status.JustStarted = dialledBy, listened < m.transport.settings.LongestDialGap()
	}
	if !m.running {
		return status
	}
	n := m.driver.Node()
	configuration, index := n.Configuration()
	status.Role, status.Term, status.Impairments = n.Role(), n.Term(), m.health.impairments()
	if !m.leaders.lostLeaderContact() {
		status.Leader = n.Leader()
	}
	cut := m.snapshot.shownCompaction()
	status.First, status.Last, status.Durable = cut.Base+1, n.Last(), n.Durable()
	status.Commit, status.Applied, status.Snapshot = n.Commit(), m.state.Applied, cut.Snapshot
	status.FirstLeader = n.Role() == raft.Leader && m.metadata.isFirstLeader()
	status.Replaying = n.Role() == raft.Leader && !hasAppliedEarlierTerms(n, m.state.Applied)
	status.MachineVersion = m.state.MachineVersion
	status.Settled = index <= n.Commit() && configuration.Outgoing == 0
	for slot := range configuration.Members {
		bit := raft.MemberSet(1) << slot
		if configuration.AllMembers()&bit == 0 {
			continue
		}
		member := configuration.Members[slot]
		at := m.transport.addresses.of(member.ID)
		one := MemberStatus{
			Member: member, Match: n.Match(slot), Heard: member == status.Identity.Self || m.leaders.hears(member.ID),
			Address: at.Peer, ClientAddress: at.Client,
			Voter: configuration.Voters&bit != 0, Outgoing: configuration.Outgoing&bit != 0, Learner: configuration.Learners&bit != 0,
		}
		if h := m.transport.addresses.handshakeOf(member); h != nil {
			one.NewestRelease, one.Version = h.NewestClusterVersion, h.Info.Version
			one.NewestMachineVersion = max(1, h.Info.MachineVersion)
			one.Restarts = len(m.transport.addresses.restarts[member.ID].recent(time.Now()))
		}
		one.Stalled = one.Heard && m.health.isStalled(slot, member)
		result := m.comparison.check.ResultOf(member)
		one.Equal, one.Differs = result.Equal, result.Differs
		if member == status.Identity.Self && configuration.AllMembers() != bit { // no peer could ever confirm the only member's data
			one.Differs = m.comparison.check.Disputed
		}
		status.Members = append(status.Members, one)
	}
	return status
}

// Configuration returns the members as [Server.Change] takes them. Those that are leaving become learners.
func (s *Status) Configuration() *raft.Configuration {
	var c raft.Configuration
	for i, m := range s.Members {
		c.Members[i] = m.Member
		if m.Voter {
			c.Voters |= 1 << i
		} else {
			c.Learners |= 1 << i
		}
	}
	return &c
}

// TransferTarget returns the best target of a leadership transfer, as a leader sees it: of the other voters that it
// hears from, the one with the longest log. It is zero if there is none. After an election nothing is known of their
// logs yet; then any voter that was heard from will do.
func (s *Status) TransferTarget() raft.Member {
	target, match := raft.Member{}, raft.Index(0)
	for i := range s.Members {
		if m := &s.Members[i]; m.Voter && m.Heard && m.Member != s.Identity.Self && (target.ID == 0 || m.Match > match) {
			target, match = m.Member, m.Match
		}
	}
	return target
}
