// Package rules is the registry of the invariants that the simulator checks, with the reason why each must hold. It
// also counts how often each was checked. The API calls a named invariant a rule.
package rules

// A Class says how the violation of an invariant can be observed.
type Class uint8

// These are the values of Class.
const (
	// Invariant is the class of violations that are visible only by inspecting the nodes, their messages and their
	// disks.
	Invariant Class = iota
	// Outcome is the class of violations that users can see in the responses to clients or in the state machines.
	Outcome
	// Liveness is the class of violations that users see as a lack of progress. Runs with Options.BlackBoxOnly check
	// only the classes Outcome and Liveness.
	Liveness
)

// A Rule is a named invariant, which holds in every run of a correct cluster.
type Rule struct {
	Name  string
	Class Class
	At    []Trigger // the moments at which the invariant is checked
	Why   string    // why the invariant must hold, for failure reports
}

// readingStores is the explanation that most invariants of the store scan share.
const readingStores = "The contents of the stores, read entry by entry, must satisfy Raft's guarantees (§3.4 to " +
	"§3.6, §4, §5)."

// all lists most invariants. The others are registered with [Add], next to the code that checks them.
var all = []Rule{
	// Elections and votes.
	{
		"election-safety", Invariant,
		[]Trigger{AtElection},
		"A term has at most one leader. Two leaders could write different entries with the same index and term, " +
			"which no server could tell apart (§3.4).",
	},
	{
		"vote-quorum", Invariant,
		[]Trigger{AtElection},
		"A leader needs votes from a quorum, and in a joint configuration from both quorums. Any two quorums " +
			"share a server, which rules out a second leader (§3.4, §4.3).",
	},
	{
		"one-vote", Invariant,
		[]Trigger{AtStep, AtHardState, AtVote},
		"A server votes at most once per term, even across a crash. Otherwise two candidates could each win a " +
			"majority (§3.4, §3.8).",
	},
	{
		"leader-completeness", Invariant,
		[]Trigger{AtElection},
		"A leader that lacks a committed entry would overwrite it on the other servers. Voters therefore reject a " +
			"candidate whose log is behind theirs (§3.6.1, §3.6.3).",
	},
	{
		"persist-before-send", Invariant,
		[]Trigger{AtSend, AtVote, AtAcknowledgement},
		"A vote or an entry must be on disk before a message reports it. Otherwise a crash could erase it after " +
			"it has counted towards a quorum (§3.8).",
	},

	// Logs.
	{
		"log-matching", Invariant,
		[]Trigger{AtEntry},
		"Two logs that have an entry of the same index and term are identical up to that entry. Raft's " +
			"consistency check depends on this (§3.5).",
	},
	{
		"leader-append-only", Invariant,
		[]Trigger{AtLeaderStep, AtTruncation},
		"A leader never removes or replaces entries of its own log, because followers may already have stored " +
			"them (§3.5).",
	},
	{
		"truncate-on-conflict", Invariant,
		[]Trigger{AtTruncation},
		"A follower removes entries only if they conflict with the leader's entries. A delayed or duplicated " +
			"message must not remove entries that the follower has acknowledged since (§3.5).",
	},
	{
		"match-index", Invariant,
		[]Trigger{AtReply, AtAcknowledgement, AtTruncation},
		"A leader counts a follower's copy of an entry only if the copy is durable and equals the leader's entry. " +
			"A follower must not acknowledge entries beyond those that it knows to match (§3.5).",
	},
	{
		"own-term-commit", Invariant,
		[]Trigger{AtLeaderCommit},
		"An entry of an earlier term can be overwritten even after a majority has stored it. A leader may " +
			"therefore count replicas only for entries of its current term; earlier entries are committed along with " +
			"those (§3.6.2, figure 3.7).",
	},
	{
		"durable-quorum", Invariant,
		[]Trigger{AtLeaderCommit},
		"An entry is committed only when a quorum of voters has it on disk, and in a joint configuration both " +
			"quorums. Otherwise the servers that survive a failure could elect a leader that lacks the entry (§3.5, " +
			"§4.3, §4.2.1).",
	},
	{
		"commit-safety", Invariant,
		[]Trigger{AtTruncation, AtCompaction, AtInstall, AtLeaderCommit, AtCommit},
		"Once any server considers an entry committed, no server may ever commit a different entry at that index " +
			"(§3.6.3).",
	},
	{
		"durable-commit", Invariant,
		[]Trigger{AtPersist},
		"The commit index on disk must not be beyond the log on disk. Otherwise a restarted server would try to " +
			"apply entries that it does not have (§3.8).",
	},
	{
		"state-machine-safety", Invariant,
		[]Trigger{AtApply, AtSnapshot},
		"All state machines apply the same entries in the same order, and reach the same state (§3.6.3).",
	},
	{
		"configuration-safety", Invariant,
		[]Trigger{AtChange},
		"Two configurations can be in use at once, and must not be able to decide independently. So voters change " +
			"through a joint configuration, one change at a time, and only after the leader has committed an entry of " +
			"its own term (§4.1, §4.3).",
	},
	{
		"refinement", Invariant,
		[]Trigger{AtRefinement},
		"Every step of the core must correspond to an action of the specification (spec/README.md).",
	},

	// The store scan checks the same guarantees independently, by reading all stores.
	{"scan-committed-quorum", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-configuration", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-leader-completeness", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-log-matching", Invariant, []Trigger{AtScan}, readingStores},
	{"scan-node", Invariant, []Trigger{AtScan}, readingStores},
	{
		"scan-room", Invariant,
		[]Trigger{AtScan},
		"A store must have the free space that it reports, or a server could accept entries that it can't store " +
			"(storage/README.md).",
	},
	{"scan-snapshot", Invariant, []Trigger{AtScan, AtReplay}, readingStores},
	{"scan-state-machine", Invariant, []Trigger{AtReplay}, readingStores},
	{"scan-terms", Invariant, []Trigger{AtScan}, readingStores},

	// Reads and the outcomes of proposals are compared with the committed log.
	{
		"read-safety", Invariant,
		[]Trigger{AtRead},
		"A linearizable read sees every write that was acknowledged before the read began. The leader must " +
			"therefore confirm that it is still the leader, and must have committed an entry of its own term (§6.4).",
	},
	{
		"lease", Invariant,
		[]Trigger{AtLease},
		"A leader with a lease serves reads without contacting its followers, so no other server may be elected " +
			"until the lease expires. Followers must not vote before then (§6.4.1).",
	},
	{
		"fate", Invariant,
		[]Trigger{AtProposalOutcome},
		"When a server reports that a command is committed, or that it never will be, the report must be true, " +
			"because clients rely on it.",
	},

	// Nodes and stores must not fail without a cause, and must report their state correctly.
	{
		"assertion", Invariant,
		[]Trigger{AtStep, AtRun},
		"An invariant inside the core or a store must hold. A panic in that code indicates a bug.",
	},
	{
		"refusal", Invariant,
		[]Trigger{AtRequest},
		"A node must not reject a valid request for an unexpected reason, and must not stop unless its disk has " +
			"failed.",
	},
	{
		"restart", Invariant,
		[]Trigger{AtRestart},
		"A server must restart from its own disk with the term, vote and log that it had made durable (§3.8).",
	},
	{
		"store", Invariant,
		[]Trigger{AtRestart},
		"After a crash, a store must still hold everything that it had reported as durable.",
	},
	{
		"repair", Invariant,
		[]Trigger{AtRepair},
		"A damaged entry must be repaired with an identical copy, which has the same index, term and data (§3.5).",
	},
	{
		"lost-body", Invariant,
		[]Trigger{AtEntryDataCheck},
		"A copy of an entry counts towards a quorum only if its data is intact, because a damaged copy can't be " +
			"given to other servers (§3.8).",
	},

	// Messages must have a valid receiver, and be limited in size and number.
	{"addressing", Invariant, []Trigger{AtSend}, "Messages go to members of the cluster."},
	{
		"flow-control", Invariant,
		[]Trigger{AtProposal, AtSend},
		"A leader limits the bytes in one message and the bytes of uncommitted entries. Exceeding these limits " +
			"would exhaust the memory of a small computer, and fill logs with entries that can't be compacted " +
			"(§10.2.1).",
	},
	{
		"message-storm", Invariant,
		[]Trigger{AtSend},
		"The number of messages in flight must stay bounded, or the protocol would overload its network.",
	},

	// The responses to clients must agree with the order in which the commands were applied.
	{
		"exactly-once", Outcome,
		[]Trigger{AtExecution, AtAnswer},
		"An acknowledged write must take effect exactly once: it must not be lost, and a retry must not apply it " +
			"again (§6.3).",
	},
	{
		"effect", Outcome,
		[]Trigger{AtExecution},
		"A command must operate on the state that the previous command left, and its client must get the result " +
			"of that operation (§6.3).",
	},
	{
		"real-time", Outcome,
		[]Trigger{AtAnswer, AtRead},
		"An operation must see every write that was acknowledged before it began, because clients may communicate " +
			"with each other (§6.3).",
	},
	{"value", Outcome, []Trigger{AtRead}, "A read must return the value that the applied commands produced."},
	// A linearizability checker looks for any order of the operations that explains the responses, without relying on
	// the log.
	{
		"linearizability", Outcome,
		[]Trigger{AtLinearizabilitySearch},
		"The responses to clients must be explained by some order in which each operation takes effect between " +
			"its request and its response (§6.3).",
	},
	// The session layer, which detects retried commands, must give each client the response to that client's own
	// command.
	{"session", Outcome, []Trigger{AtAnswer}, "A response must belong to the command that the client sent (§6.3)."},
	// Acknowledged writes are compared with the state machines.
	{
		"durability", Outcome,
		[]Trigger{AtAnswer, AtApply, AtConvergenceAwaited},
		"An acknowledged write must stay in effect on every server. A state machine that has applied something " +
			"else at its index has lost the write (§3.6.3, §6.3).",
	},

	// A healed cluster elects a leader that commits, settles its membership, answers all clients,
	// and converges to one log and state.
	{
		"liveness-leader", Liveness,
		[]Trigger{AtLeaderAwaited},
		"After the faults end, there must be a leader that commits what clients propose.",
	},
	{
		"liveness-membership", Liveness,
		[]Trigger{AtMembershipAwaited},
		"After the faults end, a membership change that has begun must complete (§4.3).",
	},
	{
		"liveness-pending", Liveness,
		[]Trigger{AtAnswersAwaited},
		"After the faults end, every waiting client must get a response.",
	},
	{
		"liveness-convergence", Liveness,
		[]Trigger{AtConvergenceAwaited},
		"After the faults end and proposals stop, all members must reach the same log and state.",
	},
	// A healed cluster also keeps its leader.
	{
		"stability", Liveness,
		[]Trigger{AtStableLeader},
		"A leader that is connected to a majority stays leader. Neither a server that was partitioned nor a " +
			"server that can't hear the leader may depose it (§4.2.3, §9.6).",
	},
	// A node in an endless loop serves no requests.
	{
		"busy-loop", Liveness,
		[]Trigger{AtStep},
		"A node must take only a bounded number of steps while no time passes.",
	},
}

var (
	byName = map[string]*Rule{}
	// Classes maps the name of every invariant to its class.
	Classes = map[string]Class{}
)

func init() {
	for _, r := range all {
		Add(r)
	}
}

// Add registers an invariant. It must be called during package initialization.
func Add(r Rule) {
	if byName[r.Name] != nil {
		panic("two rules are called " + r.Name)
	}
	byName[r.Name] = &r
	Classes[r.Name] = r.Class
}

// Why returns the reason why the named invariant must hold, or an empty string for an unknown name.
func Why(rule string) string {
	if r := byName[rule]; r != nil {
		return r.Why
	}
	return ""
}
