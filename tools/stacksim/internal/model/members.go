package model

import (
	"math/bits"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// membership records a cluster's configurations, the leader of each term, and the disk that each member uses.
type membership struct {
	configurations []raft.Configuration // Only committed configurations are recorded, oldest first.
	configuredAt   raft.Index
	leaders        map[raft.Term]raft.Member
	disks          map[raft.Member]int
}

// CheckSenderDisk checks that a member always sends its messages from the same disk. A wiped disk has a new number.
func (m *Model) CheckSenderDisk(name string, self raft.Member, disk int) {
	c := m.present()
	if known, is := c.disks[self]; is && known != disk {
		m.reporter.Fail(result.Members, "%s has got the identity %v of a lost disk, and so can vote twice", name, self)
	}
	c.disks[self] = disk
}

// RecordLeader records that a server has become the leader, and checks that its term has no other leader.
func (m *Model) RecordLeader(self raft.Member, term raft.Term) {
	c := m.present()
	m.reporter.Evaluate(result.Members)
	if known, is := c.leaders[term]; is && known != self {
		m.reporter.Fail(result.Members, "%v and %v both lead in term %d", known, self, term)
	}
	c.leaders[term] = self
}

// RecordConfiguration records a committed configuration, unless the same or a later configuration is already known.
func (m *Model) RecordConfiguration(index raft.Index, members *raft.Configuration) {
	if c := m.present(); index > c.configuredAt || len(c.configurations) == 0 {
		c.configurations, c.configuredAt = append(c.configurations, *members), index
	}
}

// A Role is the role of a server in a configuration.
type Role string

// A server is a voter, a learner, or not a member.
const (
	NonMember Role = "no member"
	Learner   Role = "a learner"
	Voter     Role = "a voter"
)

func partOf(c *raft.Configuration, member raft.Member) Role {
	switch slot := c.Find(member); {
	case slot&c.Voters != 0:
		return Voter
	case slot&c.AllMembers() != 0:
		return Learner
	}
	return NonMember
}

// HasRaisedQuorum reports whether the last committed promotion of a member has left an even number of voters, who need a
// larger quorum than they would without that member.
func (m *Model) HasRaisedQuorum(member raft.Member) (raised bool) {
	wasVoter := false
	for _, c := range m.present().configurations {
		isVoter := partOf(&c, member) == Voter
		if isVoter != wasVoter {
			raised = isVoter && bits.OnesCount16(uint16(c.Voters))%2 == 0
		}
		wasVoter = isVoter
	}
	return raised
}

// ChangeMembers records the start of an operator's membership command. If the command succeeds, call the returned function, which
// checks that the member has had one of the given roles in a committed configuration since the command began.
func (m *Model) ChangeMembers(command string) (reported func(raft.Member, ...Role)) {
	c := m.present()
	from := max(0, len(c.configurations)-1)
	return func(member raft.Member, parts ...Role) {
		for i := from; i < len(c.configurations); i++ {
			if slices.Contains(parts, partOf(&c.configurations[i], member)) {
				return
			}
		}
		m.reporter.Fail(result.Members, "%s has succeeded, but no committed entry has made %v %s", command, member, parts[0])
	}
}
