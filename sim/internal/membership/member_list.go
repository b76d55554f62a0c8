package membership

import "github.com/driftless-raft/driftless/raft"

// Voters are a configuration's voters.
func Voters(c *raft.Configuration) []raft.Member {
	r := List(c)
	return r.Voters[:r.V]
}

// A MemberList is a configuration as an operator edits it: two lists of members.
type MemberList struct {
	Voters   [raft.MaxMembers]raft.Member
	Learners [raft.MaxMembers]raft.Member
	V, L     int // how many there are of each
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
func (r *MemberList) AddVoter(m raft.Member) { r.Voters[r.V] = m; r.V++ }

// AddLearner adds a learner at the end.
func (r *MemberList) AddLearner(m raft.Member) { r.Learners[r.L] = m; r.L++ }

// DropVoter removes a voter by its place.
func (r *MemberList) DropVoter(i int) raft.Member {
	m := r.Voters[i]
	copy(r.Voters[i:], r.Voters[i+1:r.V])
	r.V--
	return m
}

// DropLearner removes a learner by its place.
func (r *MemberList) DropLearner(i int) raft.Member {
	m := r.Learners[i]
	copy(r.Learners[i:], r.Learners[i+1:r.L])
	r.L--
	return m
}

// Has reports whether any incarnation of a server is listed.
func (r *MemberList) Has(id raft.ID) bool {
	for i := range r.V {
		if r.Voters[i].ID == id {
			return true
		}
	}
	for i := range r.L {
		if r.Learners[i].ID == id {
			return true
		}
	}
	return false
}

// Configuration is the configuration to ask a leader for.
func (r *MemberList) Configuration() raft.Configuration {
	var c raft.Configuration
	for i := range r.V {
		c.Members[i] = r.Voters[i]
		c.Voters |= 1 << i
	}
	for i := range r.L {
		c.Members[r.V+i] = r.Learners[i]
		c.Learners |= 1 << (r.V + i)
	}
	return c
}
