package contract

// A Span is a duration in units of 1/32 of the cluster's minimum election timeout, so a scenario
// means the same whether that timeout is 200 ms or 10 s.
type Span uint32

// ElectionTimeout is the minimum time without a leader after which a server campaigns.
const ElectionTimeout Span = 32

// A Runner starts clusters of one Raft implementation.
type Runner interface {
	// Name returns the implementation's name, which is the heading of its column in [Matrix].
	Name() string
	// Version returns the exact version under test.
	Version() string
	// Lacks returns the reason why the implementation lacks a capability, or "" if it has the capability. [Run] skips
	// the scenarios that need a missing capability.
	Lacks(Capability) string
	// Start starts a new cluster that shares nothing with any other cluster. An error fails the scenario.
	Start(Setup) (Cluster, error)
}

// Setup describes the cluster that a scenario needs.
type Setup struct {
	// Servers is the number of servers, up to 7. They are numbered from 1.
	Servers int
	// Founders is the number of initial voters: servers 1 to Founders. The rest start with empty
	// stores and wait to be added.
	Founders int
	// Earlier starts all servers on the previous release. Each server runs that release until [Cluster.Upgrade] is
	// called for it.
	Earlier bool
}

// A Member is one incarnation of a server. A server that loses its disk becomes a new member.
type Member struct {
	// Server is the server's number, counted from 1.
	Server int
	// Life is the number of times that the server has lost its disk, so it is 0 at first.
	Life int
}

// A Cluster is the system under test. Its methods identify servers by their numbers, counted from 1. Every method can
// be implemented over a network or a serial line. The suite calls the methods from one goroutine, so they need not be
// safe for concurrent use.
//
// An error from any method other than Status and Applied means that the test environment has failed, for example
// because a computer did not start. Such an error ends the scenario.
type Cluster interface {
	// Pass lets the given time pass. With virtual time, it advances the clocks and delivers messages. With real time,
	// it sleeps.
	Pass(Span) error

	// Crash kills a server's process without warning. Writes that are not yet durable may be lost.
	Crash(server int) error
	// Restart starts a crashed server again, with the data on its disk.
	Restart(server int) error
	// Wipe replaces the disk of a crashed server with an empty disk. After a restart, the server waits to be added to
	// the cluster as a new [Member].
	Wipe(server int) error
	// Pause suspends a server's process. Its clock keeps running.
	Pause(server int) error
	// Resume lets a paused server continue.
	Resume(server int) error
	// HoldDisk keeps a server's further writes from becoming durable, until ReleaseDisk or Crash is called.
	HoldDisk(server int) error
	// ReleaseDisk lets a server's writes become durable again after HoldDisk.
	ReleaseDisk(server int) error
	// Upgrade restarts a server of the previous release on the current release.
	Upgrade(server int) error

	// Cut drops all further messages from one server to another and, if possible, those in
	// flight.
	Cut(from, to int) error
	// Heal restores the link from one server to another after Cut.
	Heal(from, to int) error
	// Disturb sets how the network treats every message; the zero value is a
	// network without faults.
	Disturb(Disturbance) error

	// Ask sends a request to a server, and returns without waiting. The response arrives in the [Call] as time passes.
	Ask(server int, request Request) Call
	// Status returns a server's view of itself. An error means that it is down, paused or too
	// slow to answer.
	Status(server int) (Status, error)
	// Applied returns, in log order, the entries above the index after that the server has applied since it last
	// started or loaded a snapshot. It may omit the oldest of these entries. An error means that the server can't be
	// reached.
	Applied(server int, after uint64) ([]Applied, error)

	// Close shuts the cluster down. It returns an error if the implementation's own checks
	// failed.
	Close() error
}

// A Disturbance describes the network faults that [Cluster.Disturb] applies to every message.
type Disturbance struct {
	// LossPercent is the probability that a message is lost, in percent.
	LossPercent int
	// DuplicationPercent is the probability that a message is delivered twice, in percent.
	DuplicationPercent int
	// DelayMax is the maximum extra delay. Delays are uniformly distributed, so they reorder
	// messages.
	DelayMax Span
}

// A Role is what a server is doing in its term.
type Role uint8

// The roles.
const (
	// Follower is also the role of a learner, and of a server that is waiting to be added.
	Follower Role = iota
	// Candidate is the role of a server in an election, including its pre-vote phase.
	Candidate
	// Leader is the role of a server that has won the election of its term.
	Leader
	// Stopped is the role of a server that has had a fatal error.
	Stopped
)

// String returns the role's name.
func (r Role) String() string {
	return [...]string{"follower", "candidate", "leader", "stopped"}[min(r, Stopped)]
}

// A Status is a server's view of itself and of its cluster.
type Status struct {
	// Member is the server's own identity.
	Member Member
	// Role is the server's role in its current term.
	Role Role
	// Term is the server's current term.
	Term uint64
	// Leader is the number of the server that leads in this term, or 0 if the leader is not known.
	Leader int
	// First is the first index in the server's log, which follows the last compacted index.
	First uint64
	// Last is the last index in the server's log, whether or not that entry is durable.
	Last uint64
	// Commit is the server's commit index.
	Commit uint64
	// Applied is the last index that the server has applied to its state machine.
	Applied uint64

	// Voters are the voters of the newest configuration in the server's log, whether or not it is committed.
	Voters []Member
	// Outgoing are the old voters if that configuration is a joint configuration, and otherwise empty.
	Outgoing []Member
	// Learners are the learners of that configuration.
	Learners []Member
	// Settled reports whether that configuration is committed and not joint.
	Settled bool
}

// Applied describes a log entry that a server has applied. [Cluster.Applied] must also report entries that are not
// commands, so that the indexes have no gaps.
type Applied struct {
	// Index is the entry's index in the log.
	Index uint64
	// Command is the entry's command, or nil if the entry is not a command for the state machine.
	Command []byte
	// Response is the state machine's response to the command.
	Response []byte
}

// A RequestKind is what a request asks for.
type RequestKind uint8

// These are the kinds of request. Each comment names the fields of [Request] that the kind uses, and says when the
// outcome is [Done].
const (
	// Propose replicates the command in Body. It is Done, with the state machine's response, when the server has
	// applied the command.
	Propose RequestKind = iota
	// Read passes the query in Body to the state machine, with the read consistency in Mode. It is Done with the
	// query's result.
	Read
	// Change changes the members to Voters and Learners. New voters must already be learners. It is Done when the
	// change has begun, and [Status] shows its progress.
	Change
	// Transfer transfers leadership to Target, and is Done when the transfer has begun. The zero Target aborts a
	// transfer that is in progress.
	Transfer
	// Compact takes a snapshot of all applied entries and removes them from the log. It is Done when the compaction has
	// begun, and is refused with [NothingToDo] if there is nothing to compact.
	Compact
)

// A ReadMode is the read consistency that a [Read] request asks for.
type ReadMode uint8

// The modes of reads.
const (
	// Linearizable reads see every command that was acknowledged before the read began.
	Linearizable ReadMode = iota
	// Lease reads give the same guarantee, but rely on a read lease. Only a leader serves them.
	Lease
	// Stale reads see whatever the server has applied so far.
	Stale
)

// A Request is what a client or an operator asks of one server.
type Request struct {
	// Kind selects the request, and determines which of the following fields are used.
	Kind RequestKind
	// Body is the command for [Propose], or the query for [Read].
	Body []byte
	// Mode is the read consistency for [Read].
	Mode ReadMode
	// Voters are all voters of the new configuration, for [Change].
	Voters []Member
	// Learners are all learners of the new configuration, for [Change].
	Learners []Member
	// Target is the member that should become the leader, for [Transfer].
	Target Member
}

// A Call is a request in flight.
type Call interface {
	// Reply returns the outcome so far. Any outcome but Pending is final.
	Reply() Reply
}

// An Outcome is the state of a request.
type Outcome uint8

// The outcomes.
const (
	// Pending means that there is no response yet.
	Pending Outcome = iota
	// Done means that the request has succeeded.
	Done
	// Refused means that the request has not taken effect, and never will.
	Refused
	// Unknown means that the request may have taken effect, or may still do so. The server is gone, or can't tell.
	Unknown
)

// A Reason says why a request was refused.
type Reason uint8

// The reasons.
const (
	// Other is any reason that is not listed here. [Reply.Text] describes it.
	Other Reason = iota
	// NotLeader means that only the leader can serve the request. [Reply.Leader] may name the leader.
	NotLeader
	// Unreachable means that the server is down.
	Unreachable
	// Busy means that the request can be retried later, because the log is full or a leadership transfer is in
	// progress.
	Busy
	// Superseded means that another entry was committed in place of the proposed command.
	Superseded
	// NoLease means that the server holds no read lease.
	NoLease
	// ChangePending means that another membership change is still in progress.
	ChangePending
	// NotCaughtUp means that a new voter is not yet a learner that has caught up.
	NotCaughtUp
	// NotMember means that the target of a transfer is not a voter.
	NotMember
	// NothingToDo means that there is nothing to compact.
	NothingToDo
)

// A Reply is the state of a request, and its response once there is one.
type Reply struct {
	// Outcome says whether the request has taken effect.
	Outcome Outcome
	// Reason says why the request was refused. It has a meaning only if Outcome is [Refused].
	Reason Reason
	// Text is the implementation's own error message.
	Text string
	// Leader is the number of the server to ask instead, or 0 if the leader is not known.
	Leader int
	// Body is the state machine's response to a command, or the result of a query.
	Body []byte
}
