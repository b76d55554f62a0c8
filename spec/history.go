package spec

// The history records what can never be undone: durable votes, elections, entries, commits and reads. Only the
// functions of this file, which are called events, change the history. The proof shows that each event preserves
// historyLemmas if its preconditions hold, and that the preconditions hold wherever an action calls the event.

// An election records the leader of a term, if the term has one.
type election struct {
	leader Server
	quorum Set   // the servers whose votes elected the leader
	base   logID // the leader's log when it was elected
	log    logID // base, followed by all entries that the leader has created
}

// A ballot is a server's durable vote in a term. A candidate's vote for itself is its candidacy.
type ballot struct {
	vote Server
	log  logID // the log with which the candidate campaigned
}

// A witness holds auxiliary ("ghost") variables about an entry, which only the lemmas use. No guard or effect of an
// action may read a witness.
type witness struct {
	made         bool // a leader has created the entry
	supersededIn Term // the term of a later leader that was elected without the entry, or 0

	committedIn  Term  // the lowest term in which the entry was committed, or 0
	commitEntry  logID // the entry of term committedIn whose commitment also committed this entry
	commitLog    logID // the leader's log when it committed commitEntry
	commitQuorum Set   // the quorum that had stored commitEntry

	allowedBy     logID // for a configuration entry, the committed entry that allowed the change
	allowedQuorum Set   // the quorum that had stored allowedBy

	firstRead Read // the first read that began after the entry was committed, or 0
}

// A holding is a witness that records whether a server has stored an entry. See State.stored.
type holding struct{ stored bool }

// A readWitness is a witness about a read.
type readWitness struct {
	successor Term // when a leader accepted the read, the lowest later term that had a leader, or 0
}

// recordVote records that the vote of server i for candidate c in term t is durable. The log is the candidate's.
func (s *State) recordVote(i Server, t Term, c Server, log logID) {
	if s.audited {
		s.require("it is the first vote of its term", func() bool {
			return i != Nobody && c != Nobody && t > 0 && s.ballot(t, i).vote == Nobody
		})
		s.require("the vote is for a candidate", func() bool {
			return s.made(log) && s.termOf(log) < t && (c == i || (s.voted(c, t, c) && s.ballot(t, c).log == log))
		})
		s.require("the candidate has what the voter has stored", func(e logID) bool {
			on(s.stored(i, e))
			return implies(s.stored(i, e) && s.termOf(e) < t, s.in(e, log) || s.superseded(e))
		})
	}
	b := s.ballot(t, i)
	b.vote = c
	b.log = log
}

// recordStored records that a log is durable on a server whose durable term is t.
func (s *State) recordStored(i Server, t Term, log logID) {
	if s.audited {
		s.require("the log exists", func() bool { return s.made(log) })
		s.require("the server has not voted in a later term", func(u Term) bool {
			on(s.ballot(u, i).vote)
			return implies(s.ballot(u, i).vote != Nobody, u <= t)
		})
		for e := range s.logs() {
			if s.termOf(e) == t && s.in(e, log) {
				s.holding(e, i).stored = true
			}
		}
	}
}

// recordLeader records that quorum q has elected server i in term t, with the given log.
func (s *State) recordLeader(i Server, t Term, log logID, q Set) {
	if s.audited {
		s.require("a quorum elects it once", func() bool { return s.decides(q, s.newest(log)) && s.election(t).leader != i })
		s.require("the quorum's votes are durable", func(j Server) bool {
			on(q.has(j))
			return implies(q.has(j), s.voted(j, t, i))
		})
		s.require("it has campaigned with this log", func() bool { return s.voted(i, t, i) && s.ballot(t, i).log == log })
		for e := range s.logs() {
			if s.made(e) && s.termOf(e) < t && !s.in(e, log) && !s.superseded(e) {
				s.witness(e).supersededIn = t
			}
		}
	}
	won := s.election(t)
	won.leader = i
	won.quorum = q
	won.base = log
	won.log = log
}

// recordEntry records that the leader of term t appends an entry. If changes is true, the entry is a configuration
// entry that holds next. The argument commit is the prefix that the leader knows to be committed.
func (s *State) recordEntry(t Term, value uint64, changes bool, next Configuration, commit logID) {
	log := s.leaderLog(t)
	if s.audited {
		s.require("the term has a leader", func() bool { return s.led(t) && t > 0 && s.termOf(log) <= t })
		s.require("a change follows a commit in this term and configuration", func() bool {
			return implies(changes, s.committed(commit, t) && s.termOf(commit) == t && s.in(s.newest(log), commit))
		})
		follows := s.configuration(s.newest(log)).leadsTo(&next)
		s.require("a change keeps quorums overlapping", func() bool { return implies(changes, follows) })
	}
	e := s.extend(log, t, value, changes, next)
	s.election(t).log = e
	if s.audited {
		c := s.configuration(e)
		isNext := c.Voters == next.Voters && c.Outgoing == next.Outgoing && c.Learners == next.Learners
		s.assume("a new entry is as it was ordered", func() bool {
			return !s.made(e) && s.termOf(e) == t && s.last(e) == s.last(log)+1 && s.in(log, e) && (s.newest(e) == e) == changes &&
				implies(changes, isNext)
		})
		s.assume("nothing is between a log and its new entry", func(x logID) bool {
			on(s.in(x, e))
			return implies(s.in(x, e), x == e || s.in(x, log))
		})
		w := s.witness(e)
		w.made = true
		w.allowedBy = s.witness(commit).commitEntry
		w.allowedQuorum = s.witness(commit).commitQuorum
		// An entry that a deposed leader creates is superseded from the start.
		later := s.firstTerm(func(u Term) bool { return u > t && s.led(u) })
		if later != 0 && s.termOf(log) == t && s.superseded(log) {
			w.supersededIn = s.supersededIn(log)
		} else {
			w.supersededIn = later
		}
	}
}

// recordCommit notes that the leader of a term commits an entry that a quorum has stored.
func (s *State) recordCommit(t Term, e logID, q Set) {
	if s.audited {
		log := s.leaderLog(t)
		s.require("the entry is the leader's own", func() bool { return s.led(t) && t > 0 && s.termOf(e) == t && s.in(e, log) })
		s.require("a quorum commits it", func() bool { return s.decides(q, s.newest(log)) })
		s.require("the quorum has stored it", func(j Server) bool {
			on(q.has(j))
			return implies(q.has(j), s.stored(j, e))
		})
		for x := range s.logs() {
			if s.in(x, e) && !s.committed(x, t) {
				w := s.witness(x)
				w.committedIn = t
				w.commitEntry = e
				w.commitLog = log
				w.commitQuorum = q
			}
		}
	}
}

// recordRead notes which entries are committed, in any term, when a read begins.
func (s *State) recordRead(r Read) {
	if s.audited {
		for e := range s.logs() {
			if s.committedIn(e) > 0 && s.witness(e).firstRead == 0 {
				s.witness(e).firstRead = r
			}
		}
	}
}

// recordAccepted notes whether the leader of a term is already deposed when it accepts a read.
func (s *State) recordAccepted(r Read, t Term) {
	if s.audited {
		s.readWitness(r).successor = s.firstTerm(func(u Term) bool { return u > t && s.led(u) })
	}
}
