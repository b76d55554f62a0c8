package spec

import "fmt"

// A Role is what a server is doing in its term (§3.3).
type Role uint8

// The roles of a server.
const (
	Down Role = iota
	Follower
	Candidate
	Leader
)

// String returns the role's name.
func (r Role) String() string { return [...]string{"down", "follower", "candidate", "leader"}[r&3] }

// State is the abstract state of a whole cluster. Call [State.Init] before using it.
type State struct {
	entries        []entry
	configurations []Configuration
	servers        [ServersMax + 1]server
	writes         [ServersMax + 1]table[write]
	terms          table[termRows]
	reads          table[readRows]
	readCount      readCount
	outcomes       table[outcome]

	audited   bool // the state keeps witnesses, and evaluates the preconditions of events
	witnesses table[witnessRows]
	audit     audit
}

// A server is the in-memory state of one incarnation of a server.
type server struct {
	term     Term
	vote     Server // the candidate that the server has voted for in its current term, or Nobody
	log      logID
	role     Role
	votes    Set   // the votes that the server has received as a candidate
	commit   logID // the part of the log known to be committed
	matched  Index // the index up to which the latest message has shown a follower's log to match the leader's
	sentTerm Term  // the highest term in which the server has sent a message
	crashes  uint64
	// synced is the last durable write, and written is the last write of all. The writes in between are pending.
	synced, written serial
}

// A serial numbers the writes of a server. Write zero is the empty disk.
type serial uint64

// A write is a version of a server's persistent state: its term, vote and log (§3.8). A crash resets the server to its
// last durable write.
type write struct {
	term  Term
	log   logID
	vote  Server
	casts bool // this write casts the vote, instead of repeating the vote of an earlier write
}

// An exchange summarizes the messages that one server has sent and been sent in one term. Receiving a message does not
// remove it, so a message can be received at any later time, repeatedly, or never.
type exchange struct {
	asked   Set // the servers that this server has asked for their votes
	granted Set // the servers that have sent their votes to this server

	// These are the highest indexes that the leader has sent to this server.
	entries   Index // the last entry of an AppendEntries message
	commit    Index // the commit index of an AppendEntries message
	heartbeat Index // the commit index of a heartbeat
	snapshot  Index // the last index of a snapshot

	matches Index // the highest index that this server has acknowledged
	match   Index // the highest acknowledged index that the leader has received (its matchIndex)

	echoes uint64 // the highest heartbeat round that this server has answered, or "echoed"
	echo   uint64 // the highest round whose echo the leader has received

	promised uint64 // the highest round whose lease this server has promised to support

	// agreed is a log prefix that this server has found to match the leader's log, and may acknowledge once the prefix
	// is durable. agreedAt was the server's last write at that time. The server forgets the match in its next crash,
	// whose number is agreedUntil.
	agreed      logID
	agreedAt    serial
	agreedUntil uint64

	known logID // the committed prefix that this server knew when it left the term
}

// rounds holds the heartbeat rounds of one term's leader, which are numbered in increasing order.
type rounds struct {
	latest   uint64 // the highest round that has begun
	expired  uint64 // the highest round whose lease has expired
	calledBy Term   // the previous term if its leader began a leadership transfer, and otherwise 0
}

// A Read numbers the linearizable reads of a cluster in the order in which they begin, from 1.
type Read uint64

// A readCount says how many reads have begun.
type readCount struct{ begun Read }

// A read is the progress of one linearizable read.
type read struct {
	server    Server // the server at which the read began
	term      Term   // the term of the leader that has accepted the read, or 0
	index     Index  // the leader's read index when it accepted the read
	after     uint64 // only later rounds can confirm the read; see AcceptRead and AcceptLeaseRead
	leased    bool
	confirmed bool
}

// An outcome is what clients have been told about a proposal.
type outcome struct {
	committed bool
	term      Term // the lowest term in which a server has reported the proposal as committed
	lost      bool
	instead   logID // the committed entry that proves the proposal to be lost
}

// Init resets the state to a new cluster: all servers are down and know only the initial
// configuration.
func (s *State) Init(founding Configuration) {
	s.zeroTables()
	*s = State{
		entries:        append(s.entries[:0], entry{}),
		configurations: append(s.configurations[:0], founding),
		writes:         s.writes,
		terms:          s.terms,
		reads:          s.reads,
		outcomes:       s.outcomes,
	}
}

// View is the part of a server's state that is compared with an implementation.
type View struct {
	Term Term
	Vote Server
	Role Role
	// Commit is the commit index, and Last is the index of the last entry. Configuration is the index of the newest
	// configuration entry, or 0 for the initial configuration.
	Commit, Last, Configuration Index
}

// View returns a server's view.
func (s *State) View(i Server) View {
	v := s.server(i)
	return View{v.term, v.vote, v.role, s.last(v.commit), s.last(v.log), s.last(s.newest(v.log))}
}

// Entry returns the term and the value of an entry of a server's log, and false if
// the log is not that long.
func (s *State) Entry(i Server, index Index) (Term, uint64, bool) {
	e := s.entry(s.prefix(s.server(i).log, index))
	return e.term, e.value, e.index == index
}

// A Refusal says that an action is not enabled. It names the action, the server, and the part of the guard that does
// not hold.
type Refusal struct {
	Action string
	Server Server
	Why    string
}

// String formats the refusal.
func (r *Refusal) String() string { return fmt.Sprintf("%s(%d): %s", r.Action, r.Server, r.Why) }

func refuse(action string, i Server, format string, arguments ...any) *Refusal {
	return &Refusal{Action: action, Server: i, Why: fmt.Sprintf(format, arguments...)}
}
