package main

// A lab is a bug from the corpus for a student to find and fix.
type lab struct {
	bug     string // the name of the bug's diff in tools/bugs/corpus
	title   string // describes the symptom, without giving away the cause
	section string // the section of the dissertation that the bug breaks, as docs/internals/tour.md cites it
	hints   []string
}

// labs are numbered from 1, the easiest first. Spoilers follow.
var labs = []lab{
	{"vote-twice-in-a-term", "An election with too many votes", "3.4", []string{
		"List each server's votes in the term of the failure.",
		"The bug is in the voters, not in the candidates: when may a server give its vote?",
		"In raft/election.go, receiveVote: what does a server have to remember between two requests?",
	}},
	{"restart-forgets-the-vote", "A server is not the same after a crash", "3.8", []string{
		"Compare the server's state before it crashed with that after it came back.",
		"Its disk holds all that it needs. Which parts does it load?",
		"In raft/restart.go, restoreState: a stored hard state has three parts.",
	}},
	{"vote-ignores-log", "A leader that lacks something", "3.6.1", []string{
		"Something was committed before the new leader was elected. Which servers had it, and how did they vote?",
		"A majority holds each committed entry, and a majority elects. What must the servers in both check?",
		"In raft/election.go, upToDate: what it compares is not what its comment says.",
	}},
	{"late-append-truncates", "A follower loses what it has acknowledged", "3.5", []string{
		"Look for a message that was overtaken by later ones.",
		"That the message ends before the follower's log does is no conflict.",
		"In raft/replication.go, lastMatching: how far do the log and the message's entries agree?",
	}},
	{"joint-left-too-soon", "A change of members in too great a hurry", "4.3", []string{
		"Look at the configurations in the logs, and at which of them are committed.",
		"A joint configuration protects the cluster until it is itself safe. When is it?",
		"In raft/membership.go, configurationCommitted: does it do what its name says at any time?",
	}},
	{"read-before-an-own-commit", "A new leader serves a stale read", "6.4", []string{
		"The leader does lead, and a majority confirms it. What does it not know yet?",
		"A new leader has every committed entry in its log, but does not know which are committed.",
		"In raft/read.go there are two places that should use leadership.termStart: readIndex and Resolve.",
	}},
	{"lease-after-a-hand-over", "A lease that outlives a leadership transfer", "6.4.1", []string{
		"What makes voters refuse to elect another leader while a lease holds? And when don't they refuse?",
		"An aborted transfer is not undone: the message may still arrive.",
		"In raft/read.go, readByLease: transfer.go remembers something that is not checked here.",
	}},
}
