package model

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// membership is who has belonged to a cluster.
type membership struct {
	configurations []raft.Configuration // the committed ones
	configuredAt   raft.Index
	leaders        map[raft.Term]raft.Member
	disks          map[raft.Member]int
}

// Acts checks a server that takes part, from a disk with a number. An emptied disk has a new one.
func (m *Model) Acts(name string, self raft.Member, disk int) {
	c := m.present()
	if known, is := c.disks[self]; is && known != disk {
		m.judge.Fail(result.Members, "%s has got the identity %v of a lost disk, and so can vote twice", name, self)
	}
	c.disks[self] = disk
}

// Leads checks a server that has become the leader.
func (m *Model) Leads(self raft.Member, term raft.Term) {
	c := m.present()
	m.judge.Evaluate(result.Members)
	if known, is := c.leaders[term]; is && known != self {
		m.judge.Fail(result.Members, "%v and %v both lead in term %d", known, self, term)
	}
	c.leaders[term] = self
}

// Configured takes in a committed configuration.
func (m *Model) Configured(index raft.Index, members *raft.Configuration) {
	if c := m.present(); index > c.configuredAt || len(c.configurations) == 0 {
		c.configurations, c.configuredAt = append(c.configurations, *members), index
	}
}

// A Part is what a server is in a configuration.
type Part string

// The parts.
const (
	Outsider Part = "no member"
	Learner  Part = "a learner"
	Voter    Part = "a voter"
)

func partOf(c *raft.Configuration, member raft.Member) Part {
	switch slot := c.Find(member); {
	case slot&c.Voters != 0:
		return Voter
	case slot&c.AllMembers() != 0:
		return Learner
	}
	return Outsider
}

// IsVoter reports whether the latest committed configuration gives a member a vote.
func (m *Model) IsVoter(member raft.Member) bool {
	committed := m.present().configurations
	return len(committed) > 0 && partOf(&committed[len(committed)-1], member) == Voter
}

// ChangeMembers records that an operator's command begins. The result checks its report that a server has one of some
// parts.
func (m *Model) ChangeMembers(command string) (reported func(raft.Member, ...Part)) {
	c := m.present()
	from := max(0, len(c.configurations)-1)
	return func(member raft.Member, parts ...Part) {
		for i := from; i < len(c.configurations); i++ {
			if slices.Contains(parts, partOf(&c.configurations[i], member)) {
				return
			}
		}
		m.judge.Fail(result.Members, "%s has succeeded, but no committed entry has made %v %s", command, member, parts[0])
	}
}
