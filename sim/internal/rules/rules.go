// Package rules lists all that a run can break, with the reason for each rule, and counts how
// often each was evaluated.
package rules

// A Class says how a broken rule can be observed.
type Class uint8

// The classes of rules.
const (
	// Invariant: noticed only by looking at the nodes, their messages and their disks.
	Invariant Class = iota
	// Outcome: noticed by users, by what clients were told and what state machines hold.
	Outcome
	// Liveness: noticed by users, by what does not happen or does not last. It is an
	// outcome too.
	Liveness
)

// A Rule is what every run of a correct cluster keeps.
type Rule struct {
	Name  string
	Class Class
	At    []Trigger // at which it is evaluated
	Why   string    // what goes wrong where it does not hold
}

// readingStores is the reason for most rules of scans.
const readingStores = "What the stores hold, read entry by entry and judged by that alone, breaks one of Raft's guarantees (§3.4 to §3.6, §4, §5)."

// all are the rules that several checks share. Others are added by [Add], where they are checked.
var all = []Rule{
	// Elections and votes.
	{"election-safety", Invariant, []Trigger{AtElection}, "A term has at most one leader. Two leaders could write different entries with the same index and term, which no server could tell apart (§3.4)."},
	{"vote-quorum", Invariant, []Trigger{AtElection}, "A leader needs votes from a quorum, and in a joint configuration from both quorums. Any two quorums share a server, which rules out a second leader (§3.4, §4.3)."},
	{"one-vote", Invariant, []Trigger{AtStep, AtHardState, AtVote}, "A server votes at most once per term, even across a crash. Otherwise two candidates could each win a majority (§3.4, §3.8)."},
	{"leader-completeness", Invariant, []Trigger{AtElection}, "A leader that lacks a committed entry would overwrite it on the other servers. Voters therefore reject a candidate whose log is behind theirs (§3.6.1, §3.6.3)."},
	{"persist-before-send", Invariant, []Trigger{AtSend, AtVote, AtAcknowledgement}, "A vote or an entry must be on disk before a message reports it. Otherwise a crash could erase it after it has counted towards a quorum (§3.8)."},

	// Logs.
	{"log-matching", Invariant, []Trigger{AtEntry}, "Two logs that have an entry of the same index and term are equal up to it; all of Raft's reasoning about logs rests on that (§3.5)."},
	{"leader-append-only", Invariant, []Trigger{AtLeaderStep, AtTruncation}, "A leader never removes or replaces entries of its own log: others count on it as it was (§3.5)."},
	{"truncate-on-conflict", Invariant, []Trigger{AtTruncation}, "A follower removes entries only where its leader has another one. A message that is late or repeated must not remove what was acknowledged since (§3.5)."},
	{"match-index", Invariant, []Trigger{AtReply, AtAcknowledgement, AtTruncation}, "A leader counts a follower's copy only if it is on that disk and the same as its own. An acknowledgement covers what the message was about, not whatever else the log holds (§3.5)."},
	{"own-term-commit", Invariant, []Trigger{AtLeaderCommit}, "An entry of an earlier term can be overwritten even after a majority has stored it. A leader may therefore count replicas only for entries of its current term; earlier entries are committed along with those (§3.6.2, figure 3.7)."},
	{"durable-quorum", Invariant, []Trigger{AtLeaderCommit}, "An entry is committed only when a quorum of voters has it on disk, and in a joint configuration both quorums. Otherwise the servers that survive a failure could elect a leader that lacks the entry (§3.5, §4.3, §4.2.1)."},
	{"commit-safety", Invariant, []Trigger{AtTruncation, AtCompaction, AtInstall, AtLeaderCommit, AtCommit}, "Once any server considers an entry committed, no server may ever commit a different entry at that index (§3.6.3)."},
	{"durable-commit", Invariant, []Trigger{AtPersist}, "A commit index on disk beyond the log on the same disk has a restarted server apply what it does not have (§3.8)."},
	{"state-machine-safety", Invariant, []Trigger{AtApply, AtSnapshot}, "All state machines apply the same entries in the same order, and come to the same state (§3.6.3)."},
	{"configuration-safety", Invariant, []Trigger{AtChange}, "Two configurations can be in use at once, and must not be able to decide independently. So voters change through a joint configuration, one change at a time, and only after the leader has committed an entry of its own term (§4.1, §4.3)."},
	{"refinement", Invariant, []Trigger{AtRefinement}, "The core did what no action of the specification allows (docs/internals/spec.md)."},

	// The same, by reading all stores now and then.
	{"scan-committed-quorum", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-configuration", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-leader-completeness", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-log-matching", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-node", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-room", Invariant, []Trigger{AtScan}, "A store must have the space that it says it has, or a server acknowledges what it can't keep (docs/embed/storage-port.md)."},
	{"scan-snapshot", Invariant, []Trigger{AtScan, AtReplay}, readingStores},
	{"scan-state-machine", Invariant, []Trigger{AtReplay}, readingStores},
	{"scan-terms", Invariant, []Trigger{AtScan}, readingStores},

	// Reads and fates, compared with what is known to be committed.
	{"read-safety", Invariant, []Trigger{AtRead}, "A linearizable read sees all that was acknowledged to any client before it began. A leader must know that it still leads and that its commit index is no older than its term (§6.4)."},
	{"lease", Invariant, []Trigger{AtLease}, "A leader answers reads by its lease without asking its followers, so no other server may be elected as long as it lasts. A follower that votes before then breaks its promise (§6.4.1)."},
	{"fate", Invariant, []Trigger{AtProposalOutcome}, "When a server reports that a command is committed, or that it never will be, the report must be true, because clients rely on it."},

	// What a node or a store says of itself.
	// An assertion ends the node's process. If it never recovers, a Liveness rule fails too.
	{"assertion", Invariant, []Trigger{AtStep, AtRun}, "An invariant inside the core or a store does not hold, or it ran into a bug at that point."},
	{"refusal", Invariant, []Trigger{AtRequest}, "A node refused what it may not refuse here, or stopped although nothing was wrong with its input or its disk."},
	{"restart", Invariant, []Trigger{AtRestart}, "A server must come back from its own disk with the term, vote and log that it had made durable (§3.8)."},
	{"store", Invariant, []Trigger{AtRestart}, "A store must hold after a crash what it said was durable before."},
	{"repair", Invariant, []Trigger{AtRepair}, "The body that a peer sends in place of a lost one must be the one that was lost: same index and term, same bytes (§3.5)."},
	{"lost-body", Invariant, []Trigger{AtEntryDataCheck}, "An entry counts in a majority only where its body is intact: a disk that has lost it can't supply it (§3.8)."},

	// What the network says.
	{"addressing", Invariant, []Trigger{AtSend}, "Messages go to members of the cluster."},
	{"flow-control", Invariant, []Trigger{AtProposal, AtSend}, "A leader bounds what one message carries and what may wait uncommitted, in bytes: exceeding these bounds takes memory and time that a small machine does not have, and fills logs that nothing can be cut from (§10.2.1)."},
	{"message-storm", Invariant, []Trigger{AtSend}, "A protocol whose messages beget more messages brings down the network that it runs on."},

	// What clients were told, in one order: that in which commands were applied.
	{"exactly-once", Outcome, []Trigger{AtExecution, AtAnswer}, "An acknowledged write must take effect exactly once: it must not be lost, and a retry must not apply it again (§6.3)."},
	{"effect", Outcome, []Trigger{AtExecution}, "A command must operate on the state that the previous command left, and its client must get the result of that operation (§6.3)."},
	{"real-time", Outcome, []Trigger{AtAnswer, AtRead}, "What was acknowledged before an operation began has happened before it: clients may have told each other (§6.3)."},
	{"value", Outcome, []Trigger{AtRead}, "A reader was told something that no order of the commands explains."},
	// The same, in any order that explains it (Porcupine).
	{"linearizability", Outcome, []Trigger{AtLinearizabilitySearch}, "No order of the operations, each at some moment between its call and its answer, explains what the clients were told (§6.3)."},
	// An answer that makes no sense.
	{"session", Outcome, []Trigger{AtAnswer}, "A response must belong to the command that the client sent (§6.3)."},
	// What a client was told to be done is not what a state machine has in its place.
	{"durability", Outcome, []Trigger{AtAnswer, AtApply, AtConvergenceAwaited}, "An acknowledged write must stay in effect on every server. A state machine that has applied something else at its index has lost the write (§3.6.3, §6.3)."},

	// A healed cluster elects a leader that commits, settles its membership, answers all clients,
	// and converges to one log and state.
	{"liveness-leader", Liveness, []Trigger{AtLeaderAwaited}, "When the faults are over there must be a leader that commits what clients propose."},
	{"liveness-membership", Liveness, []Trigger{AtMembershipAwaited}, "When the faults are over a change of members that was begun must come to its end (§4.3)."},
	{"liveness-pending", Liveness, []Trigger{AtAnswersAwaited}, "When the faults are over every waiting client must get an answer."},
	{"liveness-convergence", Liveness, []Trigger{AtConvergenceAwaited}, "When the faults are over and no client proposes, all members must come to the same log and state."},
	// It keeps that leader.
	{"stability", Liveness, []Trigger{AtStableLeader}, "A leader that a majority hears stays: neither a server that was cut off nor one that hears less than the others may depose it (§4.2.3, §9.6)."},
	// A node that makes steps without end does nothing else any more.
	{"busy-loop", Liveness, []Trigger{AtStep}, "A node must come to rest: whatever it does without time passing ends."},
}

var (
	byName = map[string]*Rule{}
	// Classes are the classes of all rules, by name.
	Classes = map[string]Class{}
)

func init() {
	for _, r := range all {
		Add(r)
	}
}

// Add lists a rule. It is called while packages are initialized.
func Add(r Rule) {
	if byName[r.Name] != nil {
		panic("two rules are called " + r.Name)
	}
	byName[r.Name], Classes[r.Name] = &r, r.Class
}

// Why is the reason for a rule.
func Why(rule string) string {
	if r := byName[rule]; r != nil {
		return r.Why
	}
	return ""
}
