package membership

import "github.com/driftless-raft/driftless/raft"

// Voters are a configuration's voters.
func Voters(c *raft.Configuration) []raft.Member {
	r := List(c)
	return r.Voters[:r.VoterCount]
}

// A MemberList is a configuration as an operator edits it: two lists of members.
type MemberList struct {
	Voters                   [raft.MaxMembers]raft.Member
	Learners                 [raft.MaxMembers]raft.Member
	VoterCount, LearnerCount int // how many there are of each
}

// List lists a configuration's members.
func List(c *raft.Configuration) MemberList {
	var r MemberList
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		slot := FirstSlot(rest)
		if c.Voters>>slot&1 != 0 {
			r.AddVoter(c.Members[slot])
		} else if c.Learners>>slot&1 != 0 {
			r.AddLearner(c.Members[slot])
		}
	}
	return r
}

// AddVoter adds a voter at the end.
func (l *MemberList) AddVoter(m raft.Member) { l.Voters[l.VoterCount] = m; l.VoterCount++ }

// AddLearner adds a learner at the end.
func (l *MemberList) AddLearner(m raft.Member) { l.Learners[l.LearnerCount] = m; l.LearnerCount++ }

// DropVoter removes a voter by its place.
func (l *MemberList) DropVoter(i int) raft.Member {
	m := l.Voters[i]
	copy(l.Voters[i:], l.Voters[i+1:l.VoterCount])
	l.VoterCount--
	return m
}

// DropLearner removes a learner by its place.
func (l *MemberList) DropLearner(i int) raft.Member {
	m := l.Learners[i]
	copy(l.Learners[i:], l.Learners[i+1:l.LearnerCount])
	l.LearnerCount--
	return m
}

// Has reports whether any incarnation of a server is listed.
func (l *MemberList) Has(id raft.ID) bool {
	for i := range l.VoterCount {
		if l.Voters[i].ID == id {
			return true
		}
	}
	for i := range l.LearnerCount {
		if l.Learners[i].ID == id {
			return true
		}
	}
	return false
}

// Configuration is the configuration to ask a leader for.
func (l *MemberList) Configuration() raft.Configuration {
	var c raft.Configuration
	for i := range l.VoterCount {
		c.Members[i] = l.Voters[i]
		c.Voters |= 1 << i
	}
	for i := range l.LearnerCount {
		c.Members[l.VoterCount+i] = l.Learners[i]
		c.Learners |= 1 << (l.VoterCount + i)
	}
	return c
}
