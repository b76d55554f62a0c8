package embedded

import (
	"unsafe"

	"github.com/driftless-raft/driftless/raft"
)

// LineBytes is the maximum length of a line that a [Shell] accepts. The shell prints an error for a longer line.
const LineBytes = 256

// A Console writes to a serial line. Write must not retain the bytes.
type Console interface {
	Write(text []byte)
}

// A Shell controls a node through text commands on a serial console, one command per line:
//
//	bootstrap CLUSTER SELF MEMBER …     create the cluster with these voters, including SELF
//	join CLUSTER SELF                   wait to be added to a cluster
//	status                              show the node's view of itself and of the cluster
//	propose HEX                         replicate a command
//	read MODE HEX                       query the state machine; MODE is linearizable, lease or stale
//	change MEMBER … +MEMBER …           set the voters, and the learners, which have a plus sign
//	replace ID                          make the erased board with this ID a voter; works on any board
//	transfer MEMBER                     transfer leadership
//	compact                             take a snapshot and compact the log
//	applied AFTER                       list the entries that were applied after an index, one per line
//	log AFTER                           list the same entries as text; AFTER is optional
//	stats                               show the core's fingerprint and the counters
//	help                                list the commands
//
// A [ShellExtension] adds more commands, such as "set NAME VALUE". A MEMBER is an ID and an incarnation, as in 3/1f.
// IDs and indexes are decimal, and other numbers are hexadecimal.
//
// If a command starts with a tag other than 0, as in "#12 status", its response repeats the tag. Software that controls
// the shell needs tags, because responses may arrive out of order, and because the board also prints "done" or
// "refused" unprompted when it bootstraps a cluster or stops.
//
//	#12 done 0badcafe
//	#12 refused not the leader, 3 leads
//	#12 unknown
//
// Lines have no checksum, and any unfinished input from an earlier user becomes the start of the next line. So begin by
// sending Ctrl-C and a newline, and check that the state machine's response matches your command.
//
// For change, transfer and compact, "done" means that the operation has started, and status shows its result. The
// commands applied and log show only recent entries, and only the start of a long entry: see [Applied].
//
// The shell also prints an untagged line when the node gains or loses leadership, with the board's clock in
// microseconds:
//
//	leads term=3 us=7204113
//	follows term=4 us=9731022
//
// If the state machine has outgrown the space for its snapshot, the shell reports that once, and then in each status
// until a snapshot fits. Meanwhile the log fills up, and a full log accepts no commands:
//
//	the snapshot does not fit term=4 us=9912007
//
// If replace finds that the board is already a running voter, it also responds "done", because the command may have
// been repeated. A second line distinguishes this case from a replacement:
//
//	nothing to replace: board 2 is a running voter
//
// A node that stops, or fails to start, takes no part in its cluster. The shell prints the reason once, and in each
// status:
//
//	stopped: the storage failed term=4 us=9950114
//
// Call [Shell.Init] first, and pass the node's responses to [Shell.Answered]. The shell never allocates, and no input
// can crash it. A Shell is not safe for concurrent use.
type Shell struct {
	node    *Node
	console Console

	line    [LineBytes]byte
	length  int
	refusal string // why the line will be discarded, or ""

	rest          []byte // the part of the line that has not been parsed yet
	body          [LineBytes / 2]byte
	digits        [20]byte
	status        Status
	configuration raft.Configuration
	identity      raft.Identity
	applied       Applied

	executor  *Executor
	extension ShellExtension
	leads     raft.Term // the last announced term of leadership; 0 if not leading
	oversized bool      // a snapshot that does not fit was announced
	stopped   Reason    // the reason for the node's stop that the console has last shown
}

// A ShellExtension extends a [Shell] with text commands for the application's state machine, and with metrics.
// Hexadecimal requests and responses keep working.
type ShellExtension interface {
	// Help lists the commands that Parse accepts, each ending in a newline.
	Help() string
	// Parse encodes a line as a command or a query for the state machine, and writes the result to into. It returns the
	// length of the result, or 0 if the line is neither, and whether the result is a query.
	Parse(line, into []byte) (length int, question bool)
	// Print writes a command from the log as text. A command from a [Caller] is passed without the Caller's header, and
	// appears once for each time that it was sent.
	Print(to Console, command []byte)
	// PrintResponse writes a response as text, or returns false to have it
	// printed in hexadecimal.
	PrintResponse(to Console, response []byte) bool
	// Metric returns a metric for the stats command, numbered from 0. An empty
	// name ends the list.
	Metric(number int) (name string, value uint64)
}

// Init connects the shell to a node and a console.
func (s *Shell) Init(n *Node, c Console) {
	s.node, s.console = n, c
	s.length, s.refusal, s.leads, s.oversized, s.stopped = 0, "", 0, false, OK
}

// Extend adds the executor's statistics to the stats command, and adds the application's own commands and metrics.
// Either argument may be nil.
func (s *Shell) Extend(e *Executor, v ShellExtension) { s.executor, s.extension = e, v }

// Announce prints any unprompted lines that are due: that the node has stopped, has gained or lost leadership, or has
// found nothing to replace, or that its snapshot no longer fits. Call it after each [Node.Poll].
func (s *Shell) Announce() {
	term, leads := s.node.Leads()
	reason := s.node.reason()
	if reason != s.stopped && reason != OK && reason != Reason(raft.EmptyStore) {
		s.write("stopped: ")
		s.announce(reason.String(), term)
	}
	s.stopped = reason
	if r := &s.node.replacement; r.untouched != 0 {
		s.printNumber("nothing to replace: board ", uint64(r.untouched))
		s.write(" is a running voter\n")
		r.untouched = 0
	}
	if s.node.oversized && !s.oversized {
		s.announce(SnapshotTooLarge.String(), term)
	}
	s.oversized = s.node.oversized
	if !leads {
		if s.leads != 0 {
			s.leads = 0
			s.announce("follows", term)
		}
		return
	}
	if s.leads != term {
		s.leads = term
		s.announce("leads", term)
	}
}

func (s *Shell) announce(what string, term raft.Term) {
	s.write(what)
	s.printNumber(" term=", uint64(term))
	s.printNumber(" us=", uint64(s.node.deps.Clock.Now())/1000)
	s.write("\n")
}

// Greet prints a line with the core's fingerprint. Call it at startup. The line shows that the board is ready for
// input, because earlier input is lost while the serial line is being set up.
func (s *Shell) Greet() {
	s.write("driftless core=")
	s.write(raft.Fingerprint)
	s.write("\n")
}

// editingKeys has a bit for Ctrl-C, Backspace, Ctrl-U, Ctrl-W and Escape, with which the arrow keys begin.
const editingKeys uint32 = 1<<0x03 | 1<<'\b' | 1<<0x15 | 1<<0x17 | 1<<0x1b

// HandleByte consumes one byte of input, and executes the command at the end of a line. Pass a zero byte where the
// serial line has lost input, which makes the shell reject that line. The shell also rejects a line that contains an
// editing key, such as Backspace, because the terminal then shows different text than it has sent.
func (s *Shell) HandleByte(b byte) {
	switch {
	case b == '\n' || b == '\r':
		if s.refusal != "" {
			s.write(s.refusal)
		} else if s.length > 0 {
			s.rest = s.line[:s.length]
			s.execute()
		}
		s.length, s.refusal = 0, ""
	case b == 0:
		s.refusal = "? input was lost\n"
	case b == 0x7f || b < ' ' && editingKeys>>b&1 != 0:
		s.refusal = "? lines can't be edited\n"
	case s.length == LineBytes:
		s.refusal = "? the line is too long\n"
	default:
		s.line[s.length] = b
		s.length++
	}
}

// execute parses and runs the current line. Inlining would cost flash.
//
//go:noinline
func (s *Shell) execute() {
	tag := uint32(0)
	s.skipSpaces()
	if len(s.rest) == 0 {
		return
	}
	if s.rest[0] == '#' {
		s.rest = s.rest[1:]
		number, ok := s.parseNumber(10)
		if !ok || number >= 1<<32 {
			s.write("? a tag is # and a number\n")
			return
		}
		tag = uint32(number)
	}
	understood := true
	line := s.rest
	switch word := s.parseWord(); word {
	case "bootstrap":
		understood = s.bootstrap(tag)
	case "join":
		understood = s.join(tag)
	case "status":
		s.printStatus(tag)
	case "propose":
		command, ok := s.parseHex()
		understood = ok
		if ok {
			s.node.Propose(tag, command)
		}
	case "read":
		understood = s.read(tag)
	case "change":
		understood = s.parseMembers()
		if understood {
			s.node.Change(tag, &s.configuration)
		}
	case "transfer":
		to, ok := s.parseMember()
		understood = ok && s.parseWord() == ""
		if understood {
			s.node.Transfer(tag, to)
		}
	case "compact":
		s.node.Compact(tag)
	case "applied":
		understood = s.printApplied(tag, false)
	case "log":
		understood = s.printApplied(tag, true)
	case "stats":
		s.printStats(tag)
	case "help":
		s.printHelp(tag)
	default: // The application's commands come first, because it may have its own command named replace.
		understood = s.request(tag, line) || word == "replace" && s.replace(tag)
	}
	if !understood {
		s.printTag(tag)
		s.write("? ")
		s.console.Write(s.line[:s.length])
		s.write("\n")
	}
}

// request submits a ShellExtension command as a proposal or a read.
func (s *Shell) request(tag uint32, line []byte) bool {
	if s.extension == nil {
		return false
	}
	length, question := s.extension.Parse(line, s.body[:])
	switch {
	case length == 0:
		return false
	case question:
		s.node.Read(tag, raft.Linearizable, s.body[:length])
	default:
		s.node.Propose(tag, s.body[:length])
	}
	return true
}

func (s *Shell) bootstrap(tag uint32) bool {
	if !s.parseIdentity() || !s.parseMembers() {
		return false
	}
	s.node.CheckAndBootstrap(tag, &s.identity, &s.configuration)
	return true
}

func (s *Shell) join(tag uint32) bool {
	if !s.parseIdentity() || s.parseWord() != "" { // Otherwise 3/1A would be read as 3/1.
		return false
	}
	s.node.CheckAndJoin(tag, &s.identity)
	return true
}

func (s *Shell) replace(tag uint32) bool {
	id, ok := s.parseNumber(10)
	ok = ok && id < 1<<32 && s.parseWord() == ""
	if ok {
		s.node.Replace(tag, raft.ID(id))
	}
	return ok
}

// parseIdentity reads a cluster ID and this node's member.
func (s *Shell) parseIdentity() bool {
	cluster, ok := s.parseNumber(16)
	s.identity.Cluster = cluster
	if ok {
		s.identity.Self, ok = s.parseMember()
	}
	return ok
}

// parseMembers reads a configuration: voters and, with a plus, learners.
func (s *Shell) parseMembers() bool {
	c := &s.configuration
	*c = raft.Configuration{}
	for slot := 0; ; slot++ {
		s.skipSpaces()
		if len(s.rest) == 0 {
			return slot > 0
		}
		learner := s.rest[0] == '+'
		if learner {
			s.rest = s.rest[1:]
		}
		member, ok := s.parseMember()
		if !ok || slot == raft.MaxMembers {
			return false
		}
		c.Members[slot] = member
		if learner {
			c.Learners |= 1 << slot
		} else {
			c.Voters |= 1 << slot
		}
	}
}

func (s *Shell) read(tag uint32) bool {
	mode := raft.Linearizable
	switch s.parseWord() {
	case "linearizable":
	case "lease":
		mode = raft.Lease
	case "stale":
		mode = raft.Stale
	default:
		return false
	}
	question, ok := s.parseHex()
	if ok {
		s.node.Read(tag, mode, question)
	}
	return ok
}

// skipSpaces passes over spaces.
func (s *Shell) skipSpaces() {
	for len(s.rest) > 0 && s.rest[0] == ' ' {
		s.rest = s.rest[1:]
	}
}

// parseWord reads up to a space.
func (s *Shell) parseWord() string {
	s.skipSpaces()
	length := 0
	for length < len(s.rest) && s.rest[length] != ' ' {
		length++
	}
	word := unsafe.String(unsafe.SliceData(s.rest), length)
	s.rest = s.rest[length:]
	return word
}

// digit is the value of a digit of base 16, or 16.
func digit(b byte) uint64 {
	switch {
	case '0' <= b && b <= '9':
		return uint64(b - '0')
	case 'a' <= b && b <= 'f':
		return uint64(b-'a') + 10
	}
	return 16
}

// parseNumber reads a number of at most 64 bits.
func (s *Shell) parseNumber(base uint64) (uint64, bool) {
	s.skipSpaces()
	value, count := uint64(0), 0
	for len(s.rest) > 0 && digit(s.rest[0]) < base {
		if value > (1<<64-1-digit(s.rest[0]))/base {
			return 0, false
		}
		value = value*base + digit(s.rest[0])
		s.rest = s.rest[1:]
		count++
	}
	return value, count > 0
}

// parseMember reads a member.
func (s *Shell) parseMember() (raft.Member, bool) {
	id, ok := s.parseNumber(10)
	if !ok || id >= 1<<32 || len(s.rest) == 0 || s.rest[0] != '/' {
		return raft.Member{}, false
	}
	s.rest = s.rest[1:]
	incarnation, ok := s.parseNumber(16)
	return raft.Member{ID: raft.ID(id), Incarnation: uint32(incarnation)}, ok && incarnation < 1<<32
}

// parseHex reads bytes, two digits each, up to the end of the line.
func (s *Shell) parseHex() ([]byte, bool) {
	s.skipSpaces()
	if len(s.rest)%2 != 0 {
		return nil, false
	}
	count := len(s.rest) / 2
	for i := range count {
		high, low := digit(s.rest[2*i]), digit(s.rest[2*i+1])
		if high > 15 || low > 15 {
			return nil, false
		}
		s.body[i] = byte(high<<4 | low)
	}
	return s.body[:count], true
}
