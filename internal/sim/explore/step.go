package explore

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/raft"
)

// A call is the kind of input that makes a server take a step.
type call uint8

const (
	receive      call = iota // a packet arrives
	receiveLate              // a packet arrives so late that the server no longer refuses votes to protect a leader
	electionDue              // the election timer fires
	heartbeatDue             // the heartbeat timer fires
	pauseEnds                // the heartbeat timer fires after the leader was paused for an election timeout
	diskHangs                // the heartbeat timer fires while the disk is stalled
	propose                  // a client proposes a command, whose one byte of data is the input's argument
	persist                  // the oldest pending write becomes durable
	restart                  // the server crashes and restarts; the input's argument says how many pending writes survive
	change                   // the server is asked to change the voters to the set in the input's argument
	compact                  // the server takes a snapshot of its state machine
	hint                     // the server gets the hint that its leader is gone
)

// An input, together with a server's state, determines a step. It is packed into one word because it is part of the key
// under which steps are memoized: bits 28 to 31 hold the call, bits 1 to 27 its argument, and bit 0 says whether the
// step's writes stay pending.
type input uint32

func inputOf(c call, argument uint32, slowDisk bool) input {
	i := input(c)<<28 | input(argument)<<1
	if slowDisk {
		i |= 1
	}
	return i
}

func (i input) call() call       { return call(i >> 28) }
func (i input) argument() uint32 { return uint32(i) << 4 >> 5 }
func (i input) slowDisk() bool   { return i&1 != 0 }

// step gives an input to the server, applies the committed entries and normalizes the resulting state. It leaves the
// packets that the server sent in s.sent, and any election win, commit or violation in s.event.
func (s *server) step(in input) {
	s.execute(in)
	if s.event.failure == "" {
		s.normalize()
	}
}

// execute gives an input to the server, applies the committed entries and checks the server's invariants. Unlike step,
// it does not normalize the state.
func (s *server) execute(in input) {
	s.sent = s.sent[:0]
	s.event = event{}
	s.disk.slow = in.slowDisk() || s.disk.pending > 0
	s.recordBefore()
	defer func() {
		if broken := recover(); broken != nil {
			s.event.fail("assertion: server %d: %v", s.disk.self.ID, broken)
		}
	}()
	s.setClock(in.call())
	switch in.call() {
	case receive, receiveLate:
		s.receive(in.argument())
	case electionDue, heartbeatDue, pauseEnds, diskHangs:
		s.driver.Wake()
	case propose:
		s.checkProposal(s.driver.Propose([]raft.Entry{{Data: values[in.argument() : in.argument()+1]}}))
	case persist:
		s.disk.complete()
		s.driver.Wake()
	case restart:
		s.restart(in.argument())
	case change:
		s.change(raft.MemberSet(in.argument()))
	case compact:
		s.compact()
	case hint:
		s.driver.PeerLost(s.driver.Node().Leader())
	}
	s.apply()
	s.checkStep()
}

// setClock sets the clock for a call. It advances the clock if the call needs a timer to be due, or needs the server to
// have stopped refusing votes. For diskHangs, it also backdates the pending write, so that the disk counts as stalled.
// It reads the deadlines from s.fields, which must be up to date.
func (s *server) setClock(c call) {
	now := s.instant(fieldNow)
	s.time = now
	switch c {
	case receiveLate:
		s.time = max(now, s.instant(fieldLeaderContact)+electionTimeout-heartbeat, s.instant(fieldNoVoteBefore))
	case electionDue:
		s.time = s.instant(fieldElection)
	case heartbeatDue:
		s.time = s.instant(fieldHeartbeat)
	case pauseEnds:
		s.time = now + electionTimeout
	case diskHangs:
		*s.fields.at(fieldPendingSince) = 0
		s.load()
		s.time = s.instant(fieldHeartbeat)
	case receive, propose, persist, restart, change, compact, hint:
	}
}

// receive passes the packet with the given ID to the driver, and records a violation if the driver refuses the packet.
func (s *server) receive(id uint32) {
	a := &s.arrived
	a.packet = *s.packets.load(id)
	p := &a.packet
	for i := range p.count {
		index := p.message.Index + 1 + raft.Index(i)
		p.entries[i].entry(index, &a.entries[i], &a.configurations[i])
	}
	a.payload = raft.Payload{Entries: a.entries[:p.count]}
	if p.message.Kind == raft.SnapshotChunk {
		p.snapshot.expand(&a.snapshot)
		a.payload.Snapshot = &a.snapshot
		a.payload.Chunk = p.chunk[:p.message.Bytes]
	}
	if refusal := s.driver.Receive(&p.message, &a.payload); refusal.Code != raft.OK {
		s.event.fail("refusal: server %d refuses a message of server %d: %v", p.message.To.ID, p.message.From.ID, refusal.Code)
	}
}

// checkProposal records a violation if a proposal was refused for a reason that cannot occur in a correct cluster.
func (s *server) checkProposal(_ raft.Index, _ raft.Term, refusal raft.Refusal) {
	switch refusal.Code {
	case raft.OK, raft.NotLeader, raft.Transferring, raft.TooMuchUncommitted:
	default:
		s.event.fail("refusal: server %d refuses a proposal: %v", s.driver.Node().Self().ID, refusal.Code)
	}
}

// restart crashes the server and starts it again. The argument says how many of the oldest pending writes survive.
func (s *server) restart(keep uint32) {
	s.disk.crash(keep)
	s.disk.slow = false
	s.state = machine{}
	if refusal := s.start(); refusal.Code != raft.OK {
		s.event.fail("restart: server %d refuses to start on its own disk: %v", s.disk.self.ID, refusal.Code)
	}
}

// change asks the server to make the given servers the voters, and all other members learners.
func (s *server) change(voters raft.MemberSet) {
	now, _ := s.driver.Node().Configuration()
	wanted := new(raft.Configuration)
	membership{voters: voters, learners: now.AllMembers() &^ voters}.expand(wanted)
	s.driver.Change(wanted) // a refusal is legitimate, for example while another change is in progress
}

// compact takes a snapshot of the state machine, and asks the driver to drop the entries that the snapshot covers.
func (s *server) compact() {
	applied := raft.Index(s.prefixes.lastIndex(s.state.applied))
	s.driver.Compact(&raft.Snapshot{Index: applied, Digest: uint64(s.state.applied), Size: snapshotBytes}, applied)
}

// apply applies all committed entries and snapshots to the state machine.
func (s *server) apply() {
	if s.driver.Node().Role() == raft.Stopped {
		return
	}
	into := s.committed[:]
	for {
		count, snapshot := s.driver.Next(into)
		switch {
		case snapshot != nil:
			s.state.applied = s.disk.latest().snapshot.state
			if uint32(snapshot.Index) != s.prefixes.lastIndex(s.state.applied) {
				s.event.fail("state-machine-safety: server %d has a snapshot at %d of another state", s.disk.self.ID, snapshot.Index)
				return
			}
		case count == 0:
			return
		}
		for i := range into[:count] {
			if next := s.prefixes.lastIndex(s.state.applied) + 1; uint32(into[i].Index) != next {
				s.event.fail("state-machine-safety: server %d is given entry %d to apply, not %d", s.disk.self.ID, into[i].Index, next)
				return
			}
			r := storedEntryOf(&into[i])
			s.state.applied = s.prefixes.extend(s.state.applied, &r)
		}
		s.driver.Applied(raft.Index(s.prefixes.lastIndex(s.state.applied)))
	}
}

// recordBefore saves the node's role, term, vote, indexes and configuration, so that Stepped can tell what the node's
// next step has changed.
func (s *server) recordBefore() {
	n := s.driver.Node()
	b := &s.event.before
	b.role = n.Role()
	b.term = n.Term()
	b.vote = n.Vote()
	b.commit = n.Commit()
	b.last = n.Last()
	c, _ := n.Configuration()
	b.configuration = membershipOf(c)
}

// Stepped implements [raft.Observer]. It checks the invariants that compare the node's state before and after a step,
// and records in s.event whether the node has won an election or committed entries as leader.
func (s *server) Stepped(_ raft.Instant, _ *raft.Input, out *raft.Effects) {
	n := s.driver.Node()
	e := &s.event
	b := &s.event.before
	id := n.Self().ID
	switch {
	case out.Refusal.Code == raft.Diverged:
		e.fail("diverged: server %d found that its peers diverged, at index %d of term %d", id, out.Refusal.Index, out.Refusal.Term)
	case n.Term() < b.term:
		e.fail("term-monotonic: server %d goes back from term %d to %d", id, b.term, n.Term())
	case n.Commit() < b.commit:
		e.fail("commit-monotonic: server %d goes back from commit index %d to %d", id, b.commit, n.Commit())
	case n.Term() == b.term && b.vote != raft.Member{} && n.Vote() != b.vote:
		e.fail("one-vote: server %d changes its vote in term %d from server %d to %d", id, n.Term(), b.vote.ID, n.Vote().ID)
	}
	if n.Role() == raft.Leader {
		led := b.role == raft.Leader && b.term == n.Term()
		if !led {
			e.won = n.Term()
		}
		if led && n.Last() < b.last {
			e.fail("leader-append-only: server %d, leader of term %d, removes entries from its log", id, n.Term())
		}
		if n.Commit() > b.commit && led {
			e.committed = n.Term()
			e.quorum = b.configuration
		}
	}
	s.recordBefore()
}

// checkSent checks that the term of an outgoing message, and any vote that the message casts, are durable. Otherwise
// the server could vote twice in a term after a crash (§3.8). Pre-vote requests and granted pre-votes are exempt,
// because they carry a term that the sender has not entered.
func (s *server) checkSent(m *raft.Message) {
	hard := &s.disk.persisted().hard
	if claims := m.Kind != raft.PreVote && (m.Kind != raft.PreVoteReply || m.Reject); claims && hard.Term < m.Term {
		s.event.fail("persist-before-send: server %d sends a %s of term %d, but has only term %d on its disk",
			m.From.ID, messageNames[m.Kind], m.Term, hard.Term)
	}
	vote := m.From
	if m.Kind == raft.VoteReply {
		vote = m.To
	}
	if votes := m.Kind == raft.Vote || (m.Kind == raft.VoteReply && !m.Reject); votes && hard.Term == m.Term && hard.Vote != vote {
		s.event.fail("persist-before-send: server %d sends its vote for server %d in term %d before it is durable",
			m.From.ID, vote.ID, m.Term)
	}
}

// checkStep checks, after a step, that the node has not stopped, and that its commit index, its log and its state
// machine agree.
func (s *server) checkStep() {
	n := s.driver.Node()
	c := s.disk.latest()
	switch log := c.prefix(s.prefixes); {
	case n.Role() == raft.Stopped:
		s.event.fail("refusal: server %d stops: %v", n.Self().ID, n.Stopped())
	case n.Commit() > c.last:
		s.event.fail("commit-safety: server %d takes %d to be committed, but its log ends at %d", n.Self().ID, n.Commit(), c.last)
	case !s.prefixes.holds(log, s.state.applied), s.prefixes.lastIndex(s.state.applied) != uint32(n.Commit()):
		s.event.fail("state-machine-safety: server %d has not applied what its log holds", n.Self().ID)
	case s.disk.persisted().hard.Commit > s.disk.persisted().last:
		s.event.fail("durable-commit: server %d has commit index %d on its disk, but the log only up to %d",
			n.Self().ID, s.disk.persisted().hard.Commit, s.disk.persisted().last)
	}
}

// describe formats the server's state.
func (s *server) describe() string {
	n := s.driver.Node()
	c := s.disk.latest()
	text := fmt.Sprintf("%v, term %d", n.Role(), n.Term())
	if vote := n.Vote(); vote.ID != 0 {
		text += fmt.Sprintf(", vote %d", vote.ID)
	}
	log := ""
	if c.base > 0 {
		log = fmt.Sprintf("%d+", c.base)
	}
	text += fmt.Sprintf(", log %s%s, commit %d", log, describeEntries(c.entries[c.base:c.last]), n.Commit())
	if s.disk.pending > 0 {
		text += fmt.Sprintf(", %s pending", wording.Plural(s.disk.pending, "write"))
	}
	return text
}
