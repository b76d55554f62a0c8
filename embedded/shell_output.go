package embedded

import (
	"unsafe"

	"github.com/driftless-raft/driftless/raft"
)

func (s *Shell) write(text string) {
	s.console.Write(unsafe.Slice(unsafe.StringData(text), len(text)))
}

// printTag starts an answer with the request's tag, if it has one.
func (s *Shell) printTag(tag uint32) {
	if tag != 0 {
		s.printNumber("#", uint64(tag))
		s.write(" ")
	}
}

// printNumber prints a label and a decimal number.
func (s *Shell) printNumber(what string, number uint64) { s.printInBase(10, what, number) }

func (s *Shell) printInBase(base uint64, what string, number uint64) {
	s.write(what)
	at := len(s.digits)
	for {
		at--
		s.digits[at] = "0123456789abcdef"[number%base]
		number /= base
		if number == 0 {
			break
		}
	}
	s.console.Write(s.digits[at:])
}

func (s *Shell) printHex(bytes []byte) {
	for _, b := range bytes {
		s.digits[0], s.digits[1] = "0123456789abcdef"[b>>4], "0123456789abcdef"[b&15]
		s.console.Write(s.digits[:2])
	}
}

func (s *Shell) printMember(m raft.Member) {
	s.printNumber("", uint64(m.ID))
	s.printInBase(16, "/", uint64(m.Incarnation))
}

// printMembers prints the members in a set of slots.
func (s *Shell) printMembers(what string, set raft.MemberSet) {
	s.write(what)
	comma := ""
	for slot := range raft.MaxMembers {
		if set>>slot&1 != 0 {
			s.write(comma)
			s.printMember(s.status.Configuration.Members[slot])
			comma = ","
		}
	}
}

// Answered implements [Client]: it prints the result of a request.
func (s *Shell) Answered(a *Answer) {
	s.printTag(a.Tag)
	switch a.Outcome {
	case Done:
		s.write("done")
		if len(a.Body) > 0 {
			s.write(" ")
			if s.extension == nil || !s.extension.PrintResponse(s.console, a.Body) {
				s.printHex(a.Body)
			}
		}
	case Refused:
		if a.Tag == 0 && a.Reason == s.node.reason() {
			s.stopped = a.Reason // Announce need not repeat this line.
		}
		s.write("refused ")
		s.printReason(a.Reason)
		if a.Leader != 0 {
			s.printNumber(", ", uint64(a.Leader))
			s.write(" leads")
		}
	case Unknown:
		s.write("unknown")
		if a.Reason != OK {
			s.write(" ")
			s.write(a.Reason.String())
		}
	}
	s.write("\n")
}

// printReason describes a reason. A board that stands by knows its ID, so it names the one command that takes it back
// into its cluster. The answer to replace has the reason of another board, and gets no such advice.
func (s *Shell) printReason(reason Reason) {
	id, advice := s.node.replacement.self.Self.ID, ""
	switch {
	case id == 0:
	case reason == ClusterExists:
		advice = "the cluster already exists: type"
	case reason != s.node.reason():
	case reason == Reason(raft.EmptyStore):
		advice = "the store is empty: if the cluster exists, type"
	case reason == StoreOutdated:
		advice = "the store is an older copy: erase it, and type"
	}
	if advice == "" {
		s.write(reason.String())
		return
	}
	s.write(advice)
	s.printNumber(" replace ", uint64(id))
}

// printStatus prints the node's status and the core's fingerprint.
func (s *Shell) printStatus(tag uint32) {
	t := &s.status
	s.node.Status(t)
	s.printTag(tag)
	if t.Identity.Self.ID == 0 {
		t.Identity.Self.ID = s.node.replacement.self.Self.ID
	}
	s.write("done self=")
	s.printMember(t.Identity.Self)
	s.write(" role=")
	s.write(t.Role.String())
	s.printNumber(" term=", uint64(t.Term))
	s.printNumber(" leader=", uint64(t.Leader.ID))
	s.printNumber(" first=", uint64(t.First))
	s.printNumber(" last=", uint64(t.Last))
	s.printNumber(" commit=", uint64(t.Commit))
	s.printNumber(" applied=", uint64(t.Applied))
	s.printMembers(" voters=", t.Configuration.Voters)
	s.printMembers(" outgoing=", t.Configuration.Outgoing)
	s.printMembers(" learners=", t.Configuration.Learners)
	if t.Settled {
		s.write(" settled")
	}
	s.write(" core=")
	s.write(raft.Fingerprint)
	reason := t.Reason
	if reason == OK && s.node.oversized {
		reason = SnapshotTooLarge
	}
	if reason != OK {
		s.write(" ")
		s.printReason(reason)
	}
	s.write("\n")
}

// printApplied prints the entries applied after an index. Each line has the
// index, the command and the response in hexadecimal, or a dash if the entry
// is not a command. With asText it describes each entry instead.
func (s *Shell) printApplied(tag uint32, asText bool) bool {
	after, ok := s.parseNumber(10)
	if asText && !ok && len(s.rest) == 0 {
		after, ok = 0, true
	}
	if !ok {
		return false
	}
	for index := raft.Index(after); s.node.NextApplied(index, &s.applied); index = s.applied.Index {
		s.printTag(tag)
		if asText {
			s.printNumber("log ", uint64(s.applied.Index))
			s.describeApplied()
		} else {
			s.printNumber("applied ", uint64(s.applied.Index))
			s.printAppliedHex()
		}
		s.write("\n")
	}
	s.printTag(tag)
	s.write("done\n")
	return true
}

func (s *Shell) printAppliedHex() {
	s.write(" ")
	if s.applied.Kind != raft.Command {
		s.write("-")
		return
	}
	s.printHex(s.applied.Command)
	s.write(" ")
	s.printHex(s.applied.Response)
}

func (s *Shell) describeApplied() {
	s.write(" ")
	command, isGreeting := programsCommand(s.applied.Command)
	switch {
	case s.applied.Kind == raft.ConfigurationChange:
		s.write("other members")
	case s.applied.Kind == raft.NoOp:
		s.write("a new leader")
	case isGreeting:
		s.write("a new caller")
	case s.extension == nil:
		s.printHex(command)
	default:
		s.extension.Print(s.console, command)
	}
}

// printStats prints the node's counters, each task's polls as woken+due, the
// number of sleeps, and the program's own metrics.
func (s *Shell) printStats(tag uint32) {
	c := s.node.Counts()
	s.printTag(tag)
	s.write("done core=")
	s.write(raft.Fingerprint)
	s.printNumber(" us=", uint64(s.node.deps.Clock.Now())/1000)
	s.printNumber(" received=", uint64(c.Received))
	s.printNumber(" damaged=", uint64(c.Damaged))
	s.printNumber(" refused=", uint64(c.Refused))
	s.printNumber(" sent=", uint64(c.Sent))
	s.printNumber(" unsent=", uint64(c.Unsent))
	s.printNumber(" applied=", uint64(c.Applied))
	s.printNumber(" snapshots=", uint64(c.Snapshots))
	s.printNumber(" loads=", uint64(c.Loads))
	if s.executor != nil {
		before := " polls="
		for task := range s.executor.Tasks() {
			polls := s.executor.Polls(task)
			s.printNumber(before, uint64(polls.Woken))
			s.printNumber("+", uint64(polls.Due))
			before = ","
		}
		s.printNumber(" sleeps=", uint64(s.executor.Sleeps()))
	}
	if s.extension != nil {
		for number := 0; ; number++ {
			name, value := s.extension.Metric(number)
			if name == "" {
				break
			}
			s.write(" ")
			s.write(name)
			s.printNumber("=", value)
		}
	}
	s.write("\n")
}

// printHelp lists the commands.
func (s *Shell) printHelp(tag uint32) {
	s.write(`bootstrap CLUSTER SELF MEMBER ... create a cluster
join CLUSTER SELF                 wait to be added to one
status
propose HEX                       replicate a command
read MODE HEX                     linearizable, lease or stale
change MEMBER ... +MEMBER ...     voters, +learners
replace ID                        by its erased board
transfer MEMBER                   transfer leadership
compact                           cut the log
applied AFTER
log AFTER                         as text
stats
`)
	if s.extension != nil {
		s.write(s.extension.Help())
	}
	s.printTag(tag)
	s.write("done\n")
}
