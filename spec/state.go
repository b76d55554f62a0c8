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

// State is the state of a cluster. The zero State must be given Init.
type State struct {
	entries        []entry
	configurations []Configuration
	servers        [ServersMax + 1]server
	writes         [ServersMax + 1]table[write]
	terms          table[termRows]
	reads          table[readRows]
	readCount      readCount
	outcomes       table[outcome]

	audited   bool // witnesses are kept, and preconditions evaluated
	witnesses table[witnessRows]
	audit     audit
}

// A server is the state of one incarnation, in memory.
type server struct {
	term     Term
	vote     Server // in this term
	log      logID
	role     Role
	votes    Set   // that a candidate has received
	commit   logID // the part of the log known to be committed
	matched  Index // how far a follower's log matches the leader's, by the latest message
	sentTerm Term  // the highest term of which it has sent a message
	crashes  uint64
	// synced is the last write that is durable. Those after it, up to written, are pending.
	synced, written serial
}

// A serial numbers the writes of a server. Write zero is the empty disk.
type serial uint64

// A write is the part of a server's state that a crash must not change once it is durable (§3.8).
type write struct {
	term  Term
	log   logID
	vote  Server
	casts bool // the vote is new
}

// An exchange holds what one server has sent and was sent in one term. Messages are never taken out
// of it.
type exchange struct {
	asked   Set // the servers that it has asked for their votes
	granted Set // the servers that have sent it their votes

	entries, commit     Index // the highest that the leader has sent it, one with the other
	heartbeat, snapshot Index // the same of a commit index alone, and of a prefix of the log
	matches             Index // the highest that it has acknowledged
	match               Index // the highest of which the leader has received the acknowledgement

	echoes uint64 // the highest round of heartbeats that it has echoed
	echo   uint64 // the highest of which the leader has received the echo

	promised uint64 // the highest round whose lease it has promised to support

	// agreed is a prefix that it has found to share with the leader, in the state of the write
	// agreedAt. It remembers that until its crash number agreedUntil.
	agreed      logID
	agreedAt    serial
	agreedUntil uint64

	known logID // its commit when it left the term
}

// The rounds of a term are the heartbeats that its leader has sent.
type rounds struct {
	latest   uint64
	expired  uint64 // the highest whose lease has ended
	calledBy Term   // the previous term, if its leader has told a server to campaign in this one
}

// A Read numbers the linearizable reads of a cluster in the order in which they begin, from 1.
type Read uint64

// A readCount says how many reads have begun.
type readCount struct{ begun Read }

// A read is the progress of one linearizable read.
type read struct {
	server    Server // at which it began
	term      Term   // of the leader that has accepted it, or 0
	index     Index  // that leader's read index then
	after     uint64 // that leader's latest round then, or for a lease read its latest expired one
	leased    bool
	confirmed bool
}

// An outcome is what clients have been told about a proposal.
type outcome struct {
	committed bool
	term      Term // the lowest in which a server has reported it as committed
	lost      bool
	instead   logID // the committed entry that has shown it to be lost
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
	// Configuration is the index of the entry that brought the newest one.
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

// A Refusal says that an action is not enabled: which, of what server, and why.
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
