package raft_test

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A server is a driver with its ports.
type server struct {
	*memory.Queue
	tc              *testCluster
	member          raft.Member
	driver          raft.Driver
	slow            bool          // its writes are durable only when completed by hand
	down            bool          // crashed, and not yet started again
	jitter          raft.Duration // added to the least election timeout
	clockStops      bool          // its clock stops while the machine is suspended
	damaged         raft.Index    // the index of the one damaged entry, or 0
	repaired        string        // the data of the entry that was repaired last
	full            bool          // nothing fits any more
	fewBytes        bool          // the store has room for one byte
	corruptSnapshot bool          // its snapshot can't be read
	failsOnce       bool          // the next call of Durable reports a failure, and later ones do not
	unreadable      bool          // reads of the log fail, and the storage with them
	machine         []string      // the commands applied
	applied         raft.Index
	idleTicks       int    // the number of ticks that the server asked for as leader, and in which it sent nothing
	beforeNextSend  func() // runs inside Send, before the arguments are read
}

func (s *server) Now() raft.Instant                  { return s.tc.now }
func (s *server) Jitter(raft.Duration) raft.Duration { return s.jitter }
func (s *server) CountsSuspendedTime() bool          { return !s.clockStops }
func (s *server) node() *raft.Node                   { return s.driver.Node() }

func (s *server) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	if s.unreadable {
		s.Fail(raft.StorageFailed)
		return 0, 0, 0, false
	}
	return s.Queue.Header(index)
}

// Entries stops before a damaged entry.
func (s *server) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	if s.unreadable {
		return 0
	}
	if s.damaged >= first {
		last = min(last, s.damaged-1)
	}
	return s.Queue.Entries(first, last, maxBytes, into)
}

// Chunk returns fewer bytes than requested if the snapshot can't be read.
func (s *server) Chunk(offset uint64, length uint32) []byte {
	if s.corruptSnapshot {
		return nil
	}
	return s.Queue.Chunk(offset, length)
}

func (s *server) Write(w *raft.Write) {
	s.Queue.Write(w)
	if w.Kind == raft.WriteRepair && w.Entries[0].Index == s.damaged {
		s.damaged, s.repaired = 0, string(w.Entries[0].Data)
	}
	if w.Kind == raft.WriteCompact && w.Index >= s.damaged {
		s.damaged = 0
	}
	if !s.slow {
		s.completeAll()
	}
}

func (s *server) Durable() (uint64, raft.Code) {
	if s.failsOnce {
		s.failsOnce = false
		return 0, raft.StorageFailed
	}
	return s.Queue.Durable()
}

func (s *server) Room() raft.Room {
	room := s.Queue.Room()
	if s.full {
		room = raft.Room{}
	}
	if s.fewBytes {
		room.Bytes = 1
	}
	room.Damaged = s.damaged
	return room
}

func (s *server) completeAll() {
	for _, number := range slices.Clone(s.Pending()) {
		s.Complete(number)
	}
}

// persist makes all writes durable, and wakes the driver.
func (s *server) persist() {
	s.completeAll()
	s.driver.Wake()
	s.completeAll()
	s.driver.Wake()
	s.applyCommitted()
}

func (s *server) Send(m *raft.Message, payload *raft.Payload) {
	if first := s.beforeNextSend; first != nil {
		s.beforeNextSend = nil
		first()
	}
	if m.Unmeasured || len(payload.Entries) > 0 && m.Kind != raft.Append && m.Kind != raft.FetchEntryReply {
		s.tc.t.Fatalf("%+v leaves with %d entries", *m, len(payload.Entries))
	}
	p := &packet{Message: *m, chunk: slices.Clone(payload.Chunk)}
	for _, e := range payload.Entries {
		e.Data = slices.Clone(e.Data)
		if e.Configuration != nil {
			c := *e.Configuration
			e.Configuration = &c
		}
		p.entries = append(p.entries, e)
	}
	if payload.Snapshot != nil {
		snapshot := *payload.Snapshot
		p.snapshot = &snapshot
	}
	s.tc.inFlight = append(s.tc.inFlight, p)
	if s.tc.sent != nil {
		s.tc.sent(p)
	}
}

// crash stops a server; what was not durable is lost.
func (s *server) crash() {
	s.Crash()
	s.down = true
}

// restart is a crash and a start.
func (s *server) restart() {
	s.tc.t.Helper()
	s.crash()
	s.tc.start(s)
}

// applyCommitted applies what is committed.
func (s *server) applyCommitted() {
	var into [4]raft.Entry
	for {
		n, snapshot := s.driver.Next(into[:])
		if snapshot != nil {
			s.applied = snapshot.Index
			s.machine = []string{string(s.SnapshotBytes())}
		}
		for _, e := range into[:n] {
			if e.Index != s.applied+1 {
				s.tc.t.Fatalf("server %d was given entry %d to apply after entry %d", s.member.ID, e.Index, s.applied)
			}
			s.applied = e.Index
			if e.Kind == raft.Command {
				s.machine = append(s.machine, string(e.Data))
			}
		}
		if n == 0 && snapshot == nil {
			break
		}
		s.driver.Applied(s.applied)
	}
	if s.tc.changed != nil {
		s.tc.changed(s)
	}
}

func (s *server) String() string {
	n := s.node()
	line := fmt.Sprintf("%d: %s, term %d", s.member.ID, n.Role(), n.Term())
	if n.Stopped() != raft.OK {
		line += fmt.Sprintf(" (%s)", n.Stopped())
	}
	if n.Vote() != (raft.Member{}) {
		line += fmt.Sprintf(", vote %d", n.Vote().ID)
	}
	if n.Leader() != (raft.Member{}) {
		line += fmt.Sprintf(", leader %d", n.Leader().ID)
	}
	return line + fmt.Sprintf(", last %d, durable %d, commit %d", n.Last(), n.Durable(), n.Commit())
}

// propose appends one command and fails the test if it is refused.
func (s *server) propose(command string) (raft.Index, raft.Term) {
	s.tc.t.Helper()
	index, term, refusal := s.tryPropose(command)
	if refusal.Code != raft.OK {
		s.tc.t.Fatalf("server %d refuses %q: %v", s.member.ID, command, refusal)
	}
	return index, term
}

func (s *server) tryPropose(command string) (raft.Index, raft.Term, raft.Refusal) {
	index, term, refusal := s.driver.Propose([]raft.Entry{{Data: []byte(command)}})
	s.applyCommitted()
	return index, term, refusal
}

// change asks for another configuration and fails the test if it is refused.
func (s *server) change(c raft.Configuration) raft.Index {
	s.tc.t.Helper()
	index, refusal := s.driver.Change(&c)
	if refusal.Code != raft.OK {
		s.tc.t.Fatalf("server %d refuses the change: %v", s.member.ID, refusal)
	}
	s.applyCommitted()
	return index
}

// receive gives a server a handmade message. The test sets From, Kind and any other field that matters, and receive
// fills in the rest.
func (s *server) receive(m raft.Message) raft.Refusal {
	s.tc.t.Helper()
	if m.Cluster == 0 {
		m.Cluster = clusterID
	}
	if m.To == (raft.Member{}) {
		m.To = s.member
	}
	return s.tc.deliverTo(s, &packet{Message: m})
}

// receiveAppend gives a server an Append with entries that follow prev. The Append always asks for a reply.
func (s *server) receiveAppend(from raft.ID, term raft.Term, prev raft.Index, prevTerm raft.Term, commit raft.Index, entries ...raft.Entry) raft.Refusal {
	m := raft.Message{
		Kind: raft.Append, Cluster: clusterID, From: memberOf(from), To: s.member, Term: term,
		Index: prev, LogTerm: prevTerm, Last: prev + raft.Index(len(entries)), Commit: commit, Probe: true,
	}
	for _, e := range entries {
		m.EntryTerm = e.Term
		m.Bytes += uint32(len(e.Data))
		m.Configured = e.Kind == raft.ConfigurationChange
	}
	return s.tc.deliverTo(s, &packet{Message: m, entries: entries})
}

// replies removes from the network, and returns, the messages of a kind that a server has sent.
func (s *server) replies(k raft.MessageKind) []*packet {
	return s.tc.take(func(p *packet) bool { return p.From == s.member && p.Kind == k })
}

// reply is like replies, but expects exactly one message.
func (s *server) reply(k raft.MessageKind) *packet {
	s.tc.t.Helper()
	found := s.replies(k)
	if len(found) != 1 {
		s.tc.t.Fatalf("server %d has sent %d messages of kind %d, want 1; in flight: %v; %s", s.member.ID, len(found), k, s.tc.inFlight, s)
	}
	return found[0]
}

// expectNone fails the test if a server has sent a message of a kind.
func (s *server) expectNone(k raft.MessageKind) {
	s.tc.t.Helper()
	if found := s.replies(k); len(found) != 0 {
		s.tc.t.Fatalf("server %d has sent %s, want nothing of the kind", s.member.ID, found[0])
	}
}

// A bareNode is a copy of a server's node without a driver. A driver runs all due work right after each step, whereas
// with a bareNode, a test can put other inputs in between.
type bareNode struct {
	raft.Node
	tc  *testCluster
	out raft.Effects
}

// bare copies a server's node. Later steps of the copy don't affect the server.
func (s *server) bare() *bareNode { return &bareNode{Node: *s.node(), tc: s.tc} }

// step makes one step, with room enough in the storage.
func (b *bareNode) step(in raft.Input) {
	in.Room = raft.Room{Entries: 100, Bytes: 1000}
	b.Step(b.tc.now, &in, &b.out)
}

// receive steps the node with a message made by hand.
func (b *bareNode) receive(m raft.Message, snapshot ...raft.Snapshot) {
	m.Cluster, m.To = clusterID, b.Self()
	in := raft.Input{Kind: raft.Receive, Message: m}
	if len(snapshot) > 0 {
		in.Snapshot = snapshot[0]
	}
	b.step(in)
}

// sent returns the messages of a kind that the last step sent.
func (b *bareNode) sent(k raft.MessageKind) []raft.Message {
	var found []raft.Message
	for _, m := range b.out.Messages[:b.out.Count] {
		if m.Kind == k {
			found = append(found, m)
		}
	}
	return found
}
