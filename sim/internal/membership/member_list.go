package membership

import "github.com/driftless-raft/driftless/raft"

// Voters returns a configuration's voters.
func Voters(c *raft.Configuration) []raft.Member {
	list := List(c)
	return list.Voters[:list.VoterCount]
}

// A MemberList is a configuration in the form in which an operator edits it: a list of voters and a list of learners.
type MemberList struct {
	Voters       [raft.MaxMembers]raft.Member
	Learners     [raft.MaxMembers]raft.Member
	VoterCount   int // the number of elements of Voters that are in use
	LearnerCount int // the number of elements of Learners that are in use
}

// List returns a configuration's voters and learners. It leaves out members that are only outgoing voters.
func List(c *raft.Configuration) MemberList {
	var list MemberList
	// A MemberSet has a bit for each slot, and rest &= rest - 1 clears the lowest bit that is set.
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		slot := FirstSlot(rest)
		if c.Voters>>slot&1 != 0 {
			list.AddVoter(c.Members[slot])
		} else if c.Learners>>slot&1 != 0 {
			list.AddLearner(c.Members[slot])
		}
	}
	return list
}

// AddVoter adds a voter at the end.
func (l *MemberList) AddVoter(m raft.Member) {
	l.Voters[l.VoterCount] = m
	l.VoterCount++
}

// AddLearner adds a learner at the end.
func (l *MemberList) AddLearner(m raft.Member) {
	l.Learners[l.LearnerCount] = m
	l.LearnerCount++
}

// DropVoter removes and returns the voter at index i.
func (l *MemberList) DropVoter(i int) raft.Member {
	m := l.Voters[i]
	copy(l.Voters[i:], l.Voters[i+1:l.VoterCount])
	l.VoterCount--
	return m
}

// DropLearner removes and returns the learner at index i.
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

// Configuration converts the list to a configuration that can be passed to Driver.Change.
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
